api 1060 DescribeReport 0-0 flexible 0+

request
  Kind int8 0+                                                # a ReportKind
  Client Requester 0+ null 0+ = null                          # another client whose permissions are wanted too, null for none
    Principal string 0+                                       # its principal, such as User:alice
    Groups []string 0+                                        # the groups in its token
    Host string 0+                                            # its address, empty if unknown
    Actions []RequestedAction 0+                              # what the broker is to decide on
      Operation int8 0+                                       # the operation, as in an ACL
      ResourceType int8 0+                                    # the type of the resource, as in an ACL
      ResourceName string 0+                                  # the resource

response
  ThrottleTimeMs int32 0+                                     # how long the client has to wait because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # a sentence about the error, null if the code says enough
  Report bytes 0+                                             # the report as JSON in ASCII, empty if the broker has none of this kind
  Decisions []bool 0+                                         # for each action, whether the other client may perform it
  Directory DirectoryEntry 0+ null 0+ = null                  # the other client in the broker's user directory, null without one
    Groups []string 0+ null 0+                                # its groups, null while the broker does not know them
    IsOutdated bool 0+                                        # whether the directory has been unreachable for too long
