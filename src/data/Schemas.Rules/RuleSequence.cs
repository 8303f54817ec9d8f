namespace Milena.Schemas.Rules;

/// <summary>The rules of one schema that run in one mode, in their order.</summary>
internal sealed class RuleSequence(SchemaRules set, RuleMode mode, IReadOnlyList<SchemaRule> rules)
{
    private const string Error = "ERROR";
    private const string None = "NONE";
    private const string DeadLetter = "DLQ";
    private const string DeadLetterTopic = "dlq.topic";

    private static readonly string[] Scalars = ["STRING", "BYTES", "INT", "LONG", "FLOAT", "DOUBLE", "BOOLEAN", "NULL"];

    private readonly Lazy<CelRule>[] _celRules =
        [
            .. rules.Select(
                rule => new Lazy<CelRule>(() => new CelRule(rule, set), LazyThreadSafetyMode.PublicationOnly)),
        ];
    private readonly Lazy<JsonataNode>[] _jsonataExpressions =
        [
            .. rules.Select(
                rule => new Lazy<JsonataNode>(
                    () => JsonataParser.Parse(rule.Expr ?? ""), LazyThreadSafetyMode.PublicationOnly)),
        ];

    private readonly Lazy<EncryptionRule>[] _encryptions =
        [
            .. rules.Select(
                rule => new Lazy<EncryptionRule>(
                    () => new EncryptionRule(rule, set, mode), LazyThreadSafetyMode.PublicationOnly)),
        ];

    public bool IsEmpty => rules.Count == 0;

    /// <summary>The first transform that gives a whole new value; null if all change single fields.</summary>
    public SchemaRule? FirstWholeValueTransform { get; } = rules.FirstOrDefault(
        rule => rule.Kind == RuleKind.Transform && rule.Type is ("CEL" or "JSONATA"));

    /// <summary>
    /// The key of each rule that encrypts; null for a rule whose key depends on the record, or which cannot be run.
    /// </summary>
    public IEnumerable<KeyName?> Keys =>
        Enumerable.Range(0, rules.Count).Where(i => rules[i].Encrypts && !IsShadowedByEarlierRule(i)).Select(i =>
        {
            try
            {
                return _encryptions[i].Value.FixedKey;
            }
            catch (FormatException)
            {
                // The rule reports this for each record that it is run on.
                return null;
            }
        });

    /// <param name="values">
    /// The converter for the value's schema; null during a migration, when the value is plain JSON without a schema.
    /// </param>
    /// <param name="passed">The name of a rule to skip, unless that rule is mandatory; null to run all rules.</param>
    /// <param name="keys">Null if the program has none. Rules that encrypt then fail.</param>
    /// <param name="last">The last rule that may have changed the value; null where none has.</param>
    /// <exception cref="RuleException">
    /// A rule rejects the value, or cannot be run, and its action is not NONE.
    /// </exception>
    public object? Run(object? value, DataValues? values, string? passed, IDataKeys? keys, out SchemaRule? last)
    {
        last = null;
        if (value is null)
        {
            // As in Confluent's clients, rules do not run on a null value.
            return null;
        }

        for (var i = 0; i < rules.Count; i++)
        {
            var rule = rules[i];
            if (rule.Name == passed && !IsMandatory(rule))
            {
                continue;
            }

            RuleException? problem = null;
            RuleBudget.Begin();
            try
            {
                if (rule.Problem is not null)
                {
                    throw new RuleException(rule, mode, rule.Problem);
                }

                var result = RunRule(i, value, values, keys);
                if (rule.Kind == RuleKind.Transform)
                {
                    value = result;
                    last = rule;
                }
                else if (result is false)
                {
                    throw CreateRejection(rule);
                }

                problem = value is null ? new RuleException(rule, mode, "Its result is null.") : null;
            }
            catch (RuleException e)
            {
                problem = e;
            }
            catch (Exception e)
                when (e is CelException or JsonataException or FormatException or InsufficientExecutionStackException)
            {
                problem = new RuleException(
                    rule, mode, rule.Encrypts ? e.Message : $"{e.Message} The expression is '{rule.Expr}'.", e);
            }

            PerformAction(rule, problem);
        }

        // Reset the budget for the caller, which still has to write the value.
        RuleBudget.Begin();
        return value;
    }

    /// <summary>
    /// Whether the rule encrypts on write. Such a rule cannot be skipped by a record header, and the action NONE cannot
    /// suppress its failure, because the record would then be written as plaintext.
    /// </summary>
    private bool IsMandatory(SchemaRule rule) => rule.Encrypts && mode == RuleMode.Write;

    private object? RunRule(int index, object? value, DataValues? values, IDataKeys? keys)
    {
        var rule = rules[index];
        switch (rule.Type)
        {
            case EncryptionRule.PayloadRuleType when value is byte[] data:
                return _encryptions[index].Value.RunOnPayload(data, keys);
            case not EncryptionRule.PayloadRuleType when rule.Encrypts && values is not null:
                return IsShadowedByEarlierRule(index)
                    ? value
                    : _encryptions[index].Value.RunOnFields(value, values, keys);
            case "CEL":
                return RunCelRule(index, value);
            case "CEL_FIELD" when values is not null:
                return IsShadowedByEarlierRule(index)
                    ? value
                    : RunCelFieldRule(rule, _celRules[index].Value, value, values);
            case "JSONATA":
                return RunJsonataRule(index, value, values);
            default:
                throw new RuleException(rule, mode, $"Rules of the type {rule.Type} cannot be run here.");
        }
    }

    private object? RunCelRule(int index, object? value)
    {
        if (_celRules[index].Value.TryEvaluate(new CelScope("message", value, null), out var result))
        {
            return result;
        }

        // The guard excludes this value: a condition passes, and a transform changes nothing.
        return rules[index].Kind == RuleKind.Condition ? true : value;
    }

    private object? RunJsonataRule(int index, object? value, DataValues? values)
    {
        var result = JsonataEvaluator.Evaluate(
            _jsonataExpressions[index].Value, values is null ? value : values.ToJson(value));
        var matchesNothing = result == JsonataValues.Nothing;
        if (rules[index].Kind == RuleKind.Condition)
        {
            return matchesNothing || JsonataValues.IsTrue(result);
        }

        if (matchesNothing)
        {
            return value;
        }

        return values is null ? result : values.FromJson(result);
    }

    private object? RunCelFieldRule(
        SchemaRule rule, CelRule expression, object? value, DataValues values) =>
            values.ChangeFields(value, (place, field) =>
        {
            if (!Scalars.Contains(place.TypeName))
            {
                return field;
            }

            var tags = place.Tags.Concat(set.TagsOf(place.FullName)).Distinct().ToList();
            if (rule.Tags.Count > 0 && !rule.Tags.Intersect(tags).Any())
            {
                return field;
            }

            var scope = new CelScope("message", place.Message, null);
            scope = new CelScope("tags", tags.ConvertAll<object?>(tag => tag), scope);
            scope = new CelScope("typeName", place.TypeName, scope);
            scope = new CelScope("fullName", place.FullName, scope);
            scope = new CelScope("name", place.Name, scope);
            if (!expression.TryEvaluate(new CelScope("value", field, scope), out var result))
            {
                return field;
            }

            if (rule.Kind != RuleKind.Transform)
            {
                if (result is false)
                {
                    throw CreateRejection(rule, place.FullName);
                }

                return field;
            }

            // Only a scalar may replace a field. Otherwise the message could become the value of its own field, which
            // would create a cycle.
            if (result is ValueMap or IReadOnlyList<object?>)
            {
                throw new CelException(
                    $"{place.FullName}: a value of the type {CelType.Of(result).Name} cannot take the place of a field.");
            }

            return result;
        });

    /// <summary>
    /// Whether to skip a transform because another has the same tags. Only the first registered one runs, as in
    /// Confluent's clients, where this serves key rotation.
    /// </summary>
    private bool IsShadowedByEarlierRule(int index)
    {
        var rule = rules[index];
        // On read, the rules run in reverse order, so those registered earlier come later in the list.
        var earlierRules = mode == RuleMode.Read ? rules.Skip(index + 1) : rules.Take(index);
        return rule.Kind == RuleKind.Transform && rule.Type != EncryptionRule.PayloadRuleType && rule.Tags.Count > 0
            && earlierRules.Any(other =>
                other.Kind == rule.Kind && other.Mode == rule.Mode && other.Type == rule.Type
                && other.Tags.Order().SequenceEqual(rule.Tags.Order()));
    }

    private RuleException CreateRejection(SchemaRule rule, string? field = null)
    {
        var reason = string.IsNullOrEmpty(rule.Doc) ? $"Expr failed: '{rule.Expr}'" : rule.Doc;
        return new RuleException(rule, mode, field is null ? reason : $"{field}: {reason}");
    }

    /// <summary>Performs the rule's action for success or for failure.</summary>
    private void PerformAction(SchemaRule rule, RuleException? problem)
    {
        var configuredAction = problem is null ? rule.OnSuccess ?? None : rule.OnFailure ?? Error;
        // A rule that runs in two modes may have one action for each, separated by a comma.
        var actions = configuredAction.Split(',');
        var action = configuredAction;
        if (rule.Mode is RuleMode.WriteRead or RuleMode.UpDown && actions.Length > 1)
        {
            action = mode is RuleMode.Write or RuleMode.Upgrade ? actions[0] : actions[1];
        }

        switch (action.Trim().ToUpperInvariant())
        {
            case None when problem is not null && IsMandatory(rule):
                throw problem;
            case None:
                break;
            case Error:
                throw problem ?? new RuleException(rule, mode, "Its action on success is ERROR.");
            case DeadLetter when set.ParameterOf(rule, DeadLetterTopic) is { Length: > 0 } topic:
                throw new RuleException(rule, mode, problem?.Problem ?? "Its action on success is DLQ.", problem)
                {
                    DeadLetterTopic = topic,
                };
            case DeadLetter:
                throw new RuleException(
                    rule, mode,
                    $"{problem?.Problem} The record could not be sent to a dead letter topic: the rule has no parameter '{DeadLetterTopic}'.",
                    problem);
            default:
                throw new RuleException(rule, mode, $"{problem?.Problem} There is no action '{action}'.", problem);
        }
    }
}
