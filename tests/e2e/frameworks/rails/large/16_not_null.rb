class NotNull < ActiveRecord::Migration[7.0]
  def up
    change_column_null :orders, :b, false
  end
end
