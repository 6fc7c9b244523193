setLocal("0.0.0.0:53")
setACL({"0.0.0.0/0", "::/0"}) -- the edges decide for whom they resolve names
setServerPolicy(roundrobin)
setSecurityPollSuffix("") -- no queries of its own to the Internet
local servers, next_look = {}, 0

-- While no edge runs, Docker passes their name on to the host's resolver, which may answer with the
-- address of an unrelated machine.
local subnet = newNMG()
subnet:addMask(os.getenv("EDGES_SUBNET") or "0.0.0.0/0")

-- Called once a second: edges come and go.
function maintenance()
  if os.time() < next_look then return end
  next_look = os.time() + 3
  local found = {}
  local answer = io.popen("getent ahostsv4 edges") -- their alias in the network "balancing"
  for line in answer:lines() do
    local address = line:match("%S+")
    if subnet:match(newCA(address)) then found[address] = true end
  end
  answer:close()
  if next(found) == nil then return end
  for address in pairs(found) do
    if not servers[address] then
      servers[address] = newServer({
        address = address .. ":53", useProxyProtocol = true, checkName = "health.invalid."
      })
    end
  end
  for address, server in pairs(servers) do
    if not found[address] then
      rmServer(server)
      servers[address] = nil
    end
  end
end
