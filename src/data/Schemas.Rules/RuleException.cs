namespace Milena.Schemas.Rules;

/// <summary>
/// A rule of the schema rejects a record, or could not be run. The message names the rule and its expression.
/// </summary>
public sealed class RuleException : FormatException
{
    internal RuleException(SchemaRule rule, RuleMode mode, string problem, Exception? inner = null)
        : base($"Rule failed: {rule.Name}. {problem}", inner)
    {
        Rule = rule;
        Mode = mode;
        Problem = problem;
    }

    /// <summary>The rule as it is registered.</summary>
    public SchemaRule Rule { get; }

    /// <summary>Whether the record was being written, read, or migrated to another version.</summary>
    public RuleMode Mode { get; }

    /// <summary>
    /// Completes when the record is in the dead letter topic, and fails if it cannot be written there. Null unless the
    /// rule's action is DLQ.
    /// </summary>
    public Task? DeadLetter { get; internal set; }

    /// <summary>The message without the rule's name.</summary>
    internal string Problem { get; }

    /// <summary>The topic to send the record to; null unless the rule's action is DLQ.</summary>
    internal string? DeadLetterTopic { get; init; }
}
