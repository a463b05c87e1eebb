galaxy_info:
  author: Cordon
  description: Installs, enrols and upgrades the agent of Cordon
  license: Apache-2.0
  min_ansible_version: "2.14"
