using System.Text;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>What is done to data of one schema before it is read.</summary>
/// <param name="Migration">Null where the data is read with the schema that it was written with.</param>
/// <param name="Rules">Null where there are none.</param>
internal sealed record ReadingRules(DataMigration? Migration, DataRules? Rules, string? RecordName)
{
    /// <param name="versions">From the data's own to the one that it is read as.</param>
    /// <returns>Null where nothing is to be done.</returns>
    public static ReadingRules? Of(IReadOnlyList<RegisteredSchema> versions) =>
        (DataMigration.Of(versions), DataRules.Of(versions[^1], RuleMode.Read)) is var (migration, rules) && (migration is not null || rules is not null)
            ? new ReadingRules(migration, rules, versions[^1].Schema.Name)
            : null;
}

/// <summary>Runs rules for single records, and sends those that are refused to where the rule wants them.</summary>
internal sealed class RecordRules(SchemaSerdeOptions options)
{
    private const string NameHeader = "__rule.name";

    /// <returns>What is to be written.</returns>
    /// <exception cref="RuleException">A rule refuses the record.</exception>
    public ReadOnlyMemory<byte> RunOnWritten(DataRules rules, ReadOnlyMemory<byte> data, IReadOnlyList<int> messageIndexes, in RecordPart part, string subject)
    {
        try
        {
            return rules.Run(data, messageIndexes, PassedOf(part));
        }
        catch (RuleException e) when (e.DeadLetterTopic is not null)
        {
            Send(e, rules.Describe(data, messageIndexes), part, subject);
            throw;
        }
    }

    /// <param name="bytes">With the frame, as they stand in the record.</param>
    /// <param name="start">Where the data begins.</param>
    /// <returns>What is to be read.</returns>
    /// <exception cref="RuleException">A rule refuses the record.</exception>
    public ReadOnlyMemory<byte> RunOnRead(ReadingRules rules, byte[] bytes, int start, IReadOnlyList<int>? messageIndexes, in RecordPart part)
    {
        try
        {
            var (data, passed) = ((ReadOnlyMemory<byte>)bytes.AsMemory(start), PassedOf(part));
            if (rules.Migration is { } migration)
            {
                data = migration.Run(data, messageIndexes, passed);
                messageIndexes = migration.IndexesAfter(messageIndexes);
            }

            return rules.Rules?.Run(data, messageIndexes, passed) ?? data;
        }
        catch (RuleException e) when (e.DeadLetterTopic is not null)
        {
            Send(e, bytes, part, options.Subject(part.Topic, part.IsKey, rules.RecordName));
            throw;
        }
    }

    /// <summary>A record in a dead letter topic names the rule that it has failed, and is read without it.</summary>
    private static string? PassedOf(in RecordPart part) => part.Headers.Count > 0 && part.FindHeader(NameHeader) is { } name ? Encoding.UTF8.GetString(name) : null;

    private void Send(RuleException refusal, byte[] content, in RecordPart part, string subject)
    {
        if (options.DeadLetters is not { } client)
        {
            throw new RuleException(
                refusal.Rule, refusal.Mode, $"{refusal.Problem} The record is not sent to '{refusal.DeadLetterTopic}': {nameof(SchemaSerdeOptions)}.{nameof(SchemaSerdeOptions.DeadLetters)} is not set.", refusal);
        }

        IReadOnlyList<KeyValuePair<string, byte[]?>> headers =
        [
            .. part.Headers,
            Header(NameHeader, refusal.Rule.Name),
            Header("__rule.mode", refusal.Mode.ToString().ToUpperInvariant()),
            Header("__rule.subject", subject),
            Header("__rule.topic", part.Topic),
            Header("__rule.exception", refusal.Problem),
        ];
        refusal.DeadLetter = client.Producer.SendAsync(refusal.DeadLetterTopic!, part.IsKey ? content : null, part.IsKey ? null : content, headers).AsTask();
    }

    private static KeyValuePair<string, byte[]?> Header(string name, string value) => new(name, Encoding.UTF8.GetBytes(value));
}
