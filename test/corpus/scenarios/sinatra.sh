# Sinatra as the first process. The pattern of a route is invalid.
cat >shop.rb <<EOF
require "sinatra/base"
class Shop < Sinatra::Base
  def self.add_catalog
    get("/items/(:id") { "item" }
  end
  configure { add_catalog }
end
EOF
exec ruby shop.rb
