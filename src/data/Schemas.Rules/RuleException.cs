namespace Milena.Schemas.Rules;

/// <summary>A rule of the schema refuses a record, or could not be run. The message names the rule and its expression.</summary>
public sealed class RuleException : FormatException
{
    internal RuleException(SchemaRule rule, RuleMode mode, string problem, Exception? inner = null)
        : base($"Rule failed: {rule.Name}. {problem}", inner) => (Rule, Mode, Problem) = (rule, mode, problem);

    /// <summary>The rule as it is registered.</summary>
    public SchemaRule Rule { get; }

    /// <summary>Whether the record was written or read, or brought from one version to another.</summary>
    public RuleMode Mode { get; }

    /// <summary>Completes when the record is in the dead letter topic, where the rule's action is DLQ; otherwise null. It fails where the topic cannot be written.</summary>
    public Task? DeadLetter { get; internal set; }

    /// <summary>The message without the rule's name.</summary>
    internal string Problem { get; }

    /// <summary>The topic that the rule wants the record in; null where its action is another one.</summary>
    internal string? DeadLetterTopic { get; init; }
}
