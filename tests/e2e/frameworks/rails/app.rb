require "active_record"
require "erb"
require "yaml"

config = YAML.safe_load(ERB.new(File.read("from_manual.yml")).result)["production"]
config.delete("prepared_statements") if ENV["PREPARED"] == "yes" # they are Rails' default
ActiveRecord::Base.establish_connection(config)
if ARGV[0] # what `rails db:migrate` calls
  ActiveRecord::MigrationContext.new(ENV.fetch("MIGRATIONS", "migrate")).migrate(ARGV[0].to_i)
  exit
end

class RailsItem < ActiveRecord::Base; end

$stdout.sync = true
loop do
  begin
    raise "wrong price" unless RailsItem.find(RailsItem.create!(price: 7).id).price == 7
    puts "ok"
  rescue StandardError => error
    puts "#{error.class} #{error.message.lines.first}"
  end
  sleep 0.25
end
