record 18 AccessControlEntryRecord 0 flexible 0+
  Id uuid 0+                                                  # the rule's own id
  ResourceType int8 0+  # the type of resource: 2 topic, 3 group, 4 cluster, 5 transactional id, 6 delegation token, 7 user
  ResourceName string 0+                                      # its name
  PatternType int8 0+                                         # how the name is compared: 3 literally, 4 as a prefix
  Principal string 0+                                         # the principal, such as User:alice; User:* is everybody
  Host string 0+                                              # the client's address, * for any
  Operation int8 0+  # the operation, by AclOperation's numbers: 2 all, 3 read, 4 write, 5 create, 6 delete, 7 alter, 8 describe and so on
  PermissionType int8 0+                                      # 1 any, 2 deny, 3 allow
