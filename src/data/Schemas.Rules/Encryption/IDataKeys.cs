namespace Milena.Schemas.Rules;

/// <summary>Names a data key in the key registry.</summary>
/// <param name="Kek">The name of the key that encrypts it.</param>
/// <param name="KmsType">
/// The key service that the rule expects; null if it names none. Likewise <paramref name="KmsKeyId"/>.
/// </param>
/// <param name="ExpiryDays">The age at which writers rotate the key to a new version; 0 for no rotation.</param>
internal sealed record KeyName(string Kek, string? KmsType, string? KmsKeyId, string Algorithm, int ExpiryDays)
{
    /// <summary>The person or other owner whose data the key encrypts; null for the key of a whole subject.</summary>
    public string? Owner { get; init; }

    /// <summary>
    /// The version that data was encrypted with; null for the key to write with, which is created if need be.
    /// </summary>
    public int? Version { get; init; }
}

/// <summary>
/// The already fetched data keys of one subject. Rules do no I/O, so the caller must fetch the keys before running
/// them.
/// </summary>
internal interface IDataKeys
{
    /// <exception cref="FormatException">The key does not exist, or cannot be used.</exception>
    DataKey Find(KeyName name);

    /// <summary>Says that the key does not decrypt a record, so it may be out of date.</summary>
    void ReportMismatch(KeyName name);
}
