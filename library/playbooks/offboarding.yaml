# Closes the accounts of an employee who leaves. A rollback enables the accounts again, but cannot restore the membership on GitHub.
playbook: offboarding
version: 2
info: {category: containment, impact: 50, owner: soc, description: Close the accounts of an employee who leaves}
inputs:
  user:        {type: string, min: 1}                        # as the directories know the employee
  directories: {type: list<string>, min: 1, distinct: true}  # connections to identity providers, such as okta and google-workspace
  github_user: {type: string, default: ""}
  github:      {type: string, default: github}               # its connection
limits: {timeout: 12h}
defaults:
  on_coordinator:             # a step fails only after it has tried every directory
    retry: {max: 3, initial: 2s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
    strategy: {fail_when: ok + failed + unknown == total && ok < total}
let:
  gaps: >-
    inputs.directories.except(steps.disable.ok.map(task, task.item)).map(name, "disable the account in " + name)
    + inputs.directories.except(steps.sign_out.ok.map(task, task.item)).map(name, "end the sessions in " + name)
    + (inputs.github_user != "" && steps.leave_github.status != "succeeded" ? ["remove the member from GitHub"] : [])
steps:
  disable: &in_each
    foreach: {in: inputs.directories, as: directory}
    do: account.disable
    with: {connection: "${directory}", user: "${inputs.user}"}
    on_failure: continue      # `unfinished` fails the run, after all other work
  sign_out:
    <<: *in_each
    needs: [disable.done]
    # The rest has no undo. It is left out if approvers have refused, or if no directory knows the name.
    when: steps.disable.items.exists(task, task.attempts > 0 && coalesce(task.error.code, "") != "not_found")
    do: identity.revoke_sessions
  leave_github:
    needs: [sign_out.done]
    when: inputs.github_user != "" && steps.sign_out.status != "skipped"
    do: github.remove_member
    with: {connection: "${inputs.github}", user: "${inputs.github_user}"}
    on_failure: continue
  unfinished:
    needs: [leave_github.done]
    when: size(gaps) > 0
    do: incident.open
    with: {title: "The offboarding of ${inputs.user} is unfinished", category: offboarding, dedupe_key: "${inputs.user}", description: 'Left to do: ${gaps.join("; ")}'}
    expect: size(gaps) == 0
