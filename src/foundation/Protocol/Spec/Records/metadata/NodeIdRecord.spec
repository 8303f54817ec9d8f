record 1012 NodeIdRecord 0 flexible 0+
  DirectoryId uuid 0+                                         # the directory of a new node's metadata log
  NodeId int32 0+                                             # the id that the cluster has given it
