using System.Collections.Immutable;
using System.Text;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>The migration and the rules that run on data of one schema before it is read.</summary>
/// <param name="Decryption">
/// The decryption rules of the writer's version, if the reader uses a different version. If both use the same version,
/// this is null and <paramref name="Rules"/> includes the decryption rules.
/// </param>
/// <param name="Migration">Null if the data is read with the schema that it was written with.</param>
/// <param name="Rules">Null if there are no rules.</param>
internal sealed record ReadingRules(
    ParsedSchema Writer, DataRules? Decryption, DataMigration? Migration, DataRules? Rules, string? RecordName)
{
    /// <inheritdoc cref="DataRules.Keys"/>
    public IReadOnlyList<KeyName?> Keys { get; } = (Decryption ?? Rules)?.Keys ?? [];

    /// <param name="versions">The schema versions from the writer's to the reader's.</param>
    /// <returns>Null if there is neither a migration nor a rule to run.</returns>
    public static ReadingRules? Of(IReadOnlyList<RegisteredSchema> versions)
    {
        DataRules? decryption = null;
        DataRules? rules;
        if (versions.Count == 1)
        {
            rules = DataRules.Of(versions[0], RuleMode.Read);
        }
        else
        {
            // Only the writer's version says which fields are encrypted, and with which key.
            decryption = DataRules.Select(versions[0], RuleMode.Read, rule => rule.Encrypts);
            rules = DataRules.Select(versions[^1], RuleMode.Read, rule => !rule.Encrypts);
        }

        var migration = DataMigration.Of(versions);
        if (decryption is null && migration is null && rules is null)
        {
            return null;
        }

        return new ReadingRules(versions[0].Schema, decryption, migration, rules, versions[^1].Schema.Name);
    }
}

/// <summary>
/// Runs the rules of a schema on a record, and sends a refused record to the rule's dead letter topic.
/// </summary>
/// <param name="keys">Null if the registry has no keys.</param>
internal sealed class RecordRules(SchemaSerdeOptions options, KeyCache? keys)
{
    private const string RuleNameHeader = "__rule.name";

    private ImmutableHashSet<string> _decryptedTopics = [];

    /// <inheritdoc cref="IDecryptingSerde.HasDecrypted"/>
    public bool HasDecrypted(string topic) => _decryptedTopics is { IsEmpty: false } topics && topics.Contains(topic);

    /// <summary>Fetches the keys that <see cref="RunOnWrite"/> will need.</summary>
    /// <param name="serialize">Gives the record's data. Only called if a key depends on it.</param>
    public ValueTask PrepareToWriteAsync(
        DataRules rules,
        Func<ReadOnlyMemory<byte>> serialize,
        IReadOnlyList<int> messageIndexes,
        RecordPart part,
        string subject,
        CancellationToken cancellation)
    {
        if (keys is null)
        {
            return ValueTask.CompletedTask;
        }

        return keys.PrepareAsync(subject, rules.Keys, RunRules, cancellation);

        void RunRules(IDataKeys dataKeys) => rules.Run(serialize(), messageIndexes, FindRuleToSkip(part), dataKeys);
    }

    /// <summary>Fetches the keys that <see cref="RunOnRead"/> will need.</summary>
    public ValueTask PrepareToReadAsync(
        ReadingRules rules,
        ReadOnlyMemory<byte> data,
        IReadOnlyList<int>? messageIndexes,
        RecordPart part,
        CancellationToken cancellation)
    {
        string subject;
        try
        {
            subject = GetWriterSubject(rules, messageIndexes, part);
        }
        catch (FormatException)
        {
            // The schema has no message at these indexes. The read that follows reports this as a skippable bad record.
            return ValueTask.CompletedTask;
        }

        if (keys is null)
        {
            return ValueTask.CompletedTask;
        }

        return keys.PrepareAsync(subject, rules.Keys, RunDecryptingRules, cancellation);

        void RunDecryptingRules(IDataKeys dataKeys) =>
            (rules.Decryption ?? rules.Rules)!.Run(data, messageIndexes, FindRuleToSkip(part), dataKeys);
    }

    /// <returns>The data to write.</returns>
    /// <exception cref="RuleException">A rule refuses the record.</exception>
    public ReadOnlyMemory<byte> RunOnWrite(
        DataRules rules,
        ReadOnlyMemory<byte> data,
        IReadOnlyList<int> messageIndexes,
        in RecordPart part,
        string subject)
    {
        try
        {
            var dataKeys = rules.Keys.Count > 0 ? keys?.GetPreparedKeys(subject) : null;
            return rules.Run(data, messageIndexes, FindRuleToSkip(part), dataKeys);
        }
        catch (RuleException e) when (e.DeadLetterTopic is not null)
        {
            SendDeadLetter(e, rules.Describe(data, messageIndexes), part, subject);
            throw;
        }
    }

    /// <param name="bytes">The record's key or value, including the frame.</param>
    /// <param name="start">The position at which the data begins.</param>
    /// <returns>The data to read.</returns>
    /// <exception cref="RuleException">A rule refuses the record.</exception>
    public ReadOnlyMemory<byte> RunOnRead(
        ReadingRules rules, byte[] bytes, int start, IReadOnlyList<int>? messageIndexes, in RecordPart part)
    {
        try
        {
            var data = (ReadOnlyMemory<byte>)bytes.AsMemory(start);
            var skippedRule = FindRuleToSkip(part);
            var dataKeys = rules.Keys.Count > 0
                ? keys?.GetPreparedKeys(GetWriterSubject(rules, messageIndexes, part))
                : null;
            if (rules.Decryption is { } decryption)
            {
                data = decryption.Run(data, messageIndexes, skippedRule, dataKeys);
            }

            if (rules.Migration is { } migration)
            {
                data = migration.Run(data, messageIndexes, skippedRule);
                messageIndexes = migration.IndexesAfter(messageIndexes);
            }

            if (rules.Rules is { } readerRules)
            {
                data = readerRules.Run(data, messageIndexes, skippedRule, dataKeys);
            }

            // A rule may let a reader without the key pass the ciphertext on.
            if (dataKeys is { HasProvidedKey: true })
            {
                ImmutableInterlocked.Update(ref _decryptedTopics, static (all, topic) => all.Add(topic), part.Topic);
            }

            return data;
        }
        catch (RuleException e) when (e.DeadLetterTopic is not null)
        {
            SendDeadLetter(e, bytes, part, options.Subject(part.Topic, part.IsKey, rules.RecordName));
            throw;
        }
    }

    /// <summary>
    /// The rule to skip. A record in a dead letter topic has a header with the rule that it failed, and is read without
    /// that rule.
    /// </summary>
    private static string? FindRuleToSkip(in RecordPart part) =>
        part.Headers.Count > 0 && part.FindHeader(RuleNameHeader) is { } name ? Encoding.UTF8.GetString(name) : null;

    /// <summary>The subject that the record was written for.</summary>
    private string GetWriterSubject(ReadingRules rules, IReadOnlyList<int>? messageIndexes, in RecordPart part)
    {
        var recordName = rules.Writer is ProtobufSchema file
            ? file.GetMessageShape(messageIndexes).Name
            : rules.Writer.Name;
        return options.Subject(part.Topic, part.IsKey, recordName);
    }

    private void SendDeadLetter(RuleException error, byte[] content, in RecordPart part, string subject)
    {
        if (options.DeadLetters is not { } client)
        {
            throw new RuleException(
                error.Rule, error.Mode,
                $"{error.Problem} The record is not sent to '{error.DeadLetterTopic}': "
                    + $"{nameof(SchemaSerdeOptions)}.{nameof(SchemaSerdeOptions.DeadLetters)} is not set.",
                error);
        }

        IReadOnlyList<KeyValuePair<string, byte[]?>> context =
        [
            CreateHeader(RuleNameHeader, error.Rule.Name),
            CreateHeader("__rule.mode", error.Mode.ToString().ToUpperInvariant()),
            CreateHeader("__rule.subject", subject),
            CreateHeader("__rule.topic", part.Topic),
            CreateHeader("__rule.exception", error.Problem),
        ];
        var key = part.IsKey ? content : null;
        var value = part.IsKey ? null : content;
        var record = new ForwardedRecord(error.DeadLetterTopic!, key, value, [.. part.Headers]) { Context = context };
        error.DeadLetter = ForwardRecordAsync(client, record);
    }

    /// <summary>Tries the client's own producer first, because the application flushes only that one.</summary>
    private static async Task<RecordPosition> ForwardRecordAsync(MilenaClient client, ForwardedRecord record)
    {
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers = [.. record.Headers, .. record.Context];
        try
        {
            return await client.Producer.SendAsync(record.Topic, record.Key, record.Value, headers)
                .ConfigureAwait(false);
        }
        catch (ClientException e) when (RecordForwarder.IsTooLarge(e.Code))
        {
            var forwarder = new RecordForwarder(client, client.Options.Producer with { TransactionalId = null });
            await using var disposal = forwarder.ConfigureAwait(false);
            return await forwarder.SendAsync(record, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string value) =>
        new(name, Encoding.UTF8.GetBytes(value));
}
