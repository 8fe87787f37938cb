# Five hosts with Rocky Linux 8. For version 9, set BOX=rockylinux/9.
#
#   vagrant up && vagrant ssh-config > .vagrant/ssh-config
#   pyinfra inventories/vagrant.py deploy.py
#
# inventories/vagrant.py has the same names and addresses. `make test-vagrant` tests pgha on these hosts.

require "json"

HOSTS = {
  "node1" => "192.168.56.11",
  "node2" => "192.168.56.12",
  "node3" => "192.168.56.13",
  "haproxy" => "192.168.56.31",
  "pgbackrest" => "192.168.56.41",
}.freeze

# `make test-vagrant BOX=docker` writes this file, for containers in place of virtual machines.
CONTAINERS = File.join(__dir__, ".vagrant", "containers.json")

Vagrant.configure("2") do |config|
  config.vm.box = ENV.fetch("BOX", "rockylinux/8")

  # A deploy uses SSH only.
  config.vm.synced_folder ".", "/vagrant", disabled: true

  HOSTS.each do |name, address|
    memory = name.start_with?("node") ? 2048 : 1024

    config.vm.define name do |host|
      host.vm.hostname = name
      host.vm.network "private_network", ip: address

      host.vm.provider "virtualbox" do |machine|
        machine.memory = memory
        machine.cpus = 2
      end

      host.vm.provider "libvirt" do |machine|
        machine.memory = memory
        machine.cpus = 2
      end

      next unless File.exist?(CONTAINERS)

      host.vm.provider "docker" do |container, override|
        described = JSON.parse(File.read(CONTAINERS))
        container.name = "pgha-vagrant-#{name}"
        container.image = described["image"]
        container.create_args = described["options"]
        container.has_ssh = true
        override.vm.box = nil
        override.ssh.username = "deploy"
        override.ssh.private_key_path = described["key"]
      end
    end
  end
end
