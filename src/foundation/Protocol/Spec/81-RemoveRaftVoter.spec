api 81 RemoveRaftVoter 0-0 flexible 0+

request
  ClusterId string 0+ null 0+                                 # the cluster, null where the client does not care
  VoterId int32 0+                                            # the node that stops being a voter
  VoterDirectoryId uuid 0+                                    # the log directory that the voter's log lies in

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ ignorable                    # the same in words, null where the code says it all
