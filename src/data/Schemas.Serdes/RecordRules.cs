using System.Text;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>The migration and the rules that run on data of one schema before it is read.</summary>
/// <param name="Migration">Null if the data is read with the schema that it was written with.</param>
/// <param name="Rules">Null if there are no rules.</param>
internal sealed record ReadingRules(DataMigration? Migration, DataRules? Rules, string? RecordName)
{
    /// <param name="versions">The schema versions from the writer's to the reader's.</param>
    /// <returns>Null if there is neither a migration nor a rule to run.</returns>
    public static ReadingRules? Of(IReadOnlyList<RegisteredSchema> versions) =>
        (DataMigration.Of(versions), DataRules.Of(versions[^1], RuleMode.Read)) is var (migration, rules)
            && (migration is not null || rules is not null)
            ? new ReadingRules(migration, rules, versions[^1].Schema.Name)
            : null;
}

/// <summary>Runs the rules of a schema on a record, and sends a refused record to the rule's dead letter topic.</summary>
internal sealed class RecordRules(SchemaSerdeOptions options)
{
    private const string NameHeader = "__rule.name";

    /// <returns>The data to write.</returns>
    /// <exception cref="RuleException">A rule refuses the record.</exception>
    public ReadOnlyMemory<byte> RunOnWritten(
        DataRules rules, ReadOnlyMemory<byte> data, IReadOnlyList<int> messageIndexes, in RecordPart part, string subject)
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

    /// <param name="bytes">The record's key or value, including the frame.</param>
    /// <param name="start">The position at which the data begins.</param>
    /// <returns>The data to read.</returns>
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

    /// <summary>The rule to skip. A record in a dead letter topic has a header with the rule that it failed, and is read without that rule.</summary>
    private static string? PassedOf(in RecordPart part) =>
        part.Headers.Count > 0 && part.FindHeader(NameHeader) is { } name ? Encoding.UTF8.GetString(name) : null;

    private void Send(RuleException refusal, byte[] content, in RecordPart part, string subject)
    {
        if (options.DeadLetters is not { } client)
        {
            throw new RuleException(
                refusal.Rule, refusal.Mode,
                $"{refusal.Problem} The record is not sent to '{refusal.DeadLetterTopic}': "
                    + $"{nameof(SchemaSerdeOptions)}.{nameof(SchemaSerdeOptions.DeadLetters)} is not set.",
                refusal);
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
        refusal.DeadLetter = client.Producer
            .SendAsync(refusal.DeadLetterTopic!, part.IsKey ? content : null, part.IsKey ? null : content, headers).AsTask();
    }

    private static KeyValuePair<string, byte[]?> Header(string name, string value) => new(name, Encoding.UTF8.GetBytes(value));
}
