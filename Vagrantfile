# Five hosts with Rocky Linux 8. For version 9, set BOX=rockylinux/9.
#
#   vagrant up && vagrant ssh-config > .vagrant/ssh-config
#   pyinfra inventories/vagrant.py deploy.py
#
# inventories/vagrant.py has the same names and addresses. `make test-vagrant` tests pgha on these hosts.
#
# Rocky Linux comes from its own server. BOX_URL names another file for the provider that you use, and
# LOADER another UEFI firmware for libvirt. An empty LOADER selects the BIOS.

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

BOX = ENV.fetch("BOX", "rockylinux/8")
ROCKY = BOX[%r{\Arockylinux/(\d+)\z}, 1]

# Vagrant's registry points to minor releases, whose files move away.
def box_url(image, provider)
  return ENV["BOX_URL"] if ENV["BOX_URL"] || !ROCKY

  folder = "https://dl.rockylinux.org/pub/rocky/#{ROCKY}/images/x86_64"
  suffix = ROCKY == "8" ? "box" : "vagrant.#{provider}.box"
  "#{folder}/Rocky-#{ROCKY}-Vagrant-#{image}.latest.x86_64.#{suffix}"
end

# Rocky's boxes have not booted with libvirt's BIOS. These files are in the package ovmf or edk2-ovmf.
FIRMWARE = ["/usr/share/ovmf/OVMF.fd", "/usr/share/OVMF/OVMF_CODE.fd"].freeze
LOADER = ENV.fetch("LOADER") { ROCKY && FIRMWARE.find { |file| File.exist?(file) } }.to_s

Vagrant.configure("2") do |config|
  config.vm.box = BOX

  # A deploy uses SSH only.
  config.vm.synced_folder ".", "/vagrant", disabled: true

  HOSTS.each do |name, address|
    memory = name.start_with?("node") ? 2048 : 1024

    config.vm.define name do |host|
      host.vm.hostname = name
      host.vm.network "private_network", ip: address

      host.vm.provider "virtualbox" do |machine, override|
        override.vm.box_url = box_url("Vbox", "virtualbox")
        machine.memory = memory
        machine.cpus = 2
      end

      host.vm.provider "libvirt" do |machine, override|
        override.vm.box_url = box_url("Libvirt", "libvirt")
        machine.loader = LOADER unless LOADER.empty?
        machine.machine_virtual_size = 20 # GB; a box of Rocky has declared less than its disk needs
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
