# Every branch of hold.
playbook: hold
fleet: {a1: }
inputs: {host: a1, processes: [{pid: 70, start_time: 1000}, {pid: 71, start_time: 1000}]}
fakes:
  keep_logs: {output: {}}
  keep_programs: {output: {}}
  pause: {output: {}}
  resume: {output: {restored: true}}

cases:
  only the process that is still the same is paused, and it goes on after the lease:
    fakes:
      find: &found {output: {table: processes, rows: [{pid: 70, start_time: 1001, start_ticks: 5}, {pid: 71, start_time: 2000, start_ticks: 9}]}}
    expect:
      run: succeeded
      asked:
        - {step: pause, with: {processes: [{pid: 70, start_ticks: 5}]}}
        - {step: resume, with: {processes: [{pid: 70, start_ticks: 5}]}}

  the lease also ends a pause that has failed in part:
    fakes: {find: *found, pause: {error: incomplete}}
    expect: {run: succeeded, asked: [{step: resume, times: 1}]}

  the pause stands although no evidence could be kept:
    fakes: {find: *found, keep_logs: {error: io}, keep_programs: {error: io}}
    expect: {run: succeeded, asked: [{step: pause, times: 1}, {step: resume, times: 1}]}

  the logs are kept although the processes have ended:
    fakes: {find: {output: {table: processes}}}
    expect: {run: succeeded, asked: [{step: keep_logs, times: 1}], steps: {pause: skipped, resume: skipped}}
