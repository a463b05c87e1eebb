playbook: x
steps:
	- a: [
