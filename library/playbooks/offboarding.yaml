# Closes the accounts of an employee who leaves. A rollback enables the accounts again, but cannot restore the membership on GitHub.
playbook: offboarding
version: 1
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
steps:
  disable: &in_each
    foreach: {in: inputs.directories, as: directory}
    do: account.disable
    with: {connection: "${directory}", user: "${inputs.user}"}
  sign_out:
    <<: *in_each
    needs: [disable]
    do: identity.revoke_sessions
  leave_github:
    needs: [sign_out]
    when: inputs.github_user != ""
    do: github.remove_member
    with: {connection: "${inputs.github}", user: "${inputs.github_user}"}
