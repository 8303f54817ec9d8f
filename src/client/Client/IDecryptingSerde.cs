namespace Milena.Client;

/// <summary>A serde that may decrypt what it reads, so that its values must not be stored elsewhere in clear.</summary>
internal interface IDecryptingSerde
{
    /// <summary>Whether it has decrypted a record of the topic. Cheap enough to ask for each record.</summary>
    bool HasDecrypted(string topic);

    /// <summary>Whether the subject of a topic's keys or values has a rule that encrypts them.</summary>
    ValueTask<bool> IsEncryptedAsync(string topic, bool isKey);
}
