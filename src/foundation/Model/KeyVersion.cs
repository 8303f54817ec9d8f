namespace Milena.Model;

/// <summary>Special expected versions of a conditional append.</summary>
/// <remarks>
/// A key's version is the offset of its last committed record, so versions rise but are not consecutive. A key without
/// records has the version of the partition's last deleted offset, or -1 if nothing was deleted. So a version does not
/// go back when retention removes a key.
/// </remarks>
public static class KeyVersion
{
    /// <summary>Append only if the key has no record. A tombstone is a record.</summary>
    public const long None = -1;

    /// <summary>Append regardless of the key's version.</summary>
    public const long Any = -2;
}
