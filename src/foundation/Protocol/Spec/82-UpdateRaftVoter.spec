api 82 UpdateRaftVoter 0-0 flexible 0+

request
  ClusterId string 0+ null 0+                                 # the cluster, null where the client does not care
  CurrentLeaderEpoch int32 0+                                 # the leader epoch the client knows; an older or newer one is refused (KIP-320)
  VoterId int32 0+                                            # the node whose entry changes
  VoterDirectoryId uuid 0+                                    # the log directory that the voter's log lies in
  Listeners []Listener 0+                                     # one entry a listener
    Name string 0+                                            # the listener
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
  KRaftVersionFeature KRaftVersionFeature 0+                  # the kraft.version levels that the voter has code for
    MinSupportedVersion int16 0+                              # the lowest level it has code for, inclusive
    MaxSupportedVersion int16 0+                              # the highest level it has code for, inclusive

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  CurrentLeader CurrentLeader 0+ tag 0 0+                     # who leads now
    LeaderId int32 0+ = -1                                    # the broker that leads, -1 where unknown
    LeaderEpoch int32 0+ = -1                                 # the leader epoch, -1 where unknown
    Host string 0+                                            # the host name or address
    Port int32 0+                                             # the port
