record 1004 MirrorCopyRecord 0 flexible 0+
  Mirror string 0+                                            # the mirror that has copied an ACL, a quota, a user or a setting
  Kind int8 0+                                                # a CopyKind
  Key string 0+                                               # the digest of what identifies the value
  Digest string 0+ null 0+ = null                             # the digest of the value, empty before its first copy; null to forget it
  PendingDigest string 0+ null 0+ = null                      # the digest that a change under way gives it, null for no change
  Retention int8 0+                                           # a CopyRetention
