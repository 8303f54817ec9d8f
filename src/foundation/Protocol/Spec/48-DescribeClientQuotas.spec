api 48 DescribeClientQuotas 0-1 flexible 1+

request
  Components []ComponentData 0+                               # what entities are wanted by, one entry an entity type
    EntityType string 0+                                      # what the quota is for: user, client-id or ip
    MatchType int8 0+                                         # 0 this name, 1 the default entity, 2 any with that type
    Match string 0+ null 0+                                   # the name, null where the type of match needs none
  Strict bool 0+                                              # whether entities with further types are left out

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
  Entries []EntryData 0+ null 0+                              # one entry an entity; null on an error
    Entity []EntityData 0+                                    # the parts that make up the entity, such as a user and a client id
      EntityType string 0+                                    # what the quota is for: user, client-id or ip
      EntityName string 0+ null 0+                            # its name, null for the default entity
    Values []ValueData 0+                                     # its quotas
      Key string 0+                                           # the quota, such as producer_byte_rate
      Value float64 0+  # the quota: bytes or requests a second, a share of time in percent, or whatever the key counts
