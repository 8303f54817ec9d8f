using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Builds the <see cref="AvroReadPlan"/> for reading a writer's data with a reader's schema.</summary>
/// <remarks>
/// The compatibility rules, and the choice of union branches, come from <see cref="AvroResolution"/>. An
/// incompatibility, such as an enum symbol that the reader lacks, fails only the data that actually uses it.
/// </remarks>
internal sealed class AvroResolver
{
    /// <summary>
    /// Limits the fields and branches that are examined. With recursive types, every reader's type may be paired with
    /// every writer's type.
    /// </summary>
    private const int MaxSteps = 1_000_000;

    private readonly AvroResolution _rules = new(new ReadingCheck());
    private readonly Dictionary<(AvroType Reader, AvroType Writer), AvroReadPlan> _plans = [];
    private readonly Dictionary<AvroType, AvroSkipper> _skippers = [];

    // A queue instead of recursion, because the pairs of types can form a long chain.
    private readonly Queue<AvroReadPlan> _unfinished = [];
    private long _steps;

    /// <exception cref="InvalidSchemaException">
    /// The schemas are too large to be resolved against each other.
    /// </exception>
    public static AvroReadPlan Resolve(AvroType reader, AvroType writer)
    {
        var resolver = new AvroResolver();
        var rootPlan = resolver.GetOrQueuePlan(reader, writer);
        try
        {
            while (resolver._unfinished.TryDequeue(out var plan))
            {
                resolver.CompletePlan(plan);
            }
        }
        catch (Exception exception) when (exception is TimeoutException or InsufficientExecutionStackException)
        {
            throw new InvalidSchemaException(
                "The schemas are too large, or nested too deeply, to read data of one with the other.", exception);
        }

        return rootPlan;
    }

    private AvroReadPlan GetOrQueuePlan(AvroType reader, AvroType writer)
    {
        if (!_plans.TryGetValue((reader, writer), out var plan))
        {
            plan = new AvroReadPlan(reader, writer);
            _plans[(reader, writer)] = plan;
            _unfinished.Enqueue(plan);
        }

        return plan;
    }

    private void CompletePlan(AvroReadPlan plan)
    {
        var reader = plan.Reader;
        var writer = plan.Writer;
        // Count only pairs of different types: the work for a single schema is already bounded by the length of its
        // text.
        if (reader != writer)
        {
            CountSteps(reader, writer);
        }

        if (writer.Kind == AvroKind.Union)
        {
            plan.Action = AvroAction.FromUnion;
            plan.Parts = PlanWriterBranches(reader, writer);
        }
        else if (reader.Kind == AvroKind.Union)
        {
            PlanReadIntoUnion(plan, FindBranch(reader, writer));
        }
        else if (reader != writer && !AvroResolution.Matches(reader, writer))
        {
            MarkUnreadable(plan, $"Data of '{writer.BranchName}' cannot be read as '{reader.BranchName}'.");
        }
        else
        {
            CompleteNonUnionPlan(plan);
        }
    }

    private void CountSteps(AvroType reader, AvroType writer)
    {
        var readerSteps = reader.Fields.Count + reader.Parts.Count;
        var writerSteps = writer.Fields.Count + writer.Parts.Count + writer.Symbols.Count;
        _steps += 1 + readerSteps + writerSteps;
        if (_steps > MaxSteps)
        {
            throw new TimeoutException();
        }
    }

    private AvroReadPlan[] PlanWriterBranches(AvroType reader, AvroType writer)
    {
        if (reader == writer)
        {
            // Each branch is read as itself, so no search is needed.
            return [.. writer.Parts.Select((branch, i) => PlanReadIntoUnion(new AvroReadPlan(reader, branch), i))];
        }

        return [.. writer.Parts.Select(branch => GetOrQueuePlan(reader, branch))];
    }

    private void CompleteNonUnionPlan(AvroReadPlan plan)
    {
        var reader = plan.Reader;
        var writer = plan.Writer;
        switch (writer.Kind)
        {
            case AvroKind.Record:
                plan.Action = AvroAction.Record;
                PlanFields(plan);
                break;
            case AvroKind.Enum:
                plan.Action = AvroAction.Enum;
                plan.Symbols = [.. writer.Symbols.Select(symbol => FindSymbolOrDefault(reader, symbol))];
                break;
            case AvroKind.Fixed:
                plan.Action = AvroAction.Fixed;
                break;
            case AvroKind.Array or AvroKind.Map:
                plan.Action = writer.Kind == AvroKind.Array ? AvroAction.Array : AvroAction.Map;
                plan.Parts = [GetOrQueuePlan(reader.Parts[0], writer.Parts[0])];
                break;
            default:
                plan.Action = AvroAction.Primitive;
                break;
        }
    }

    private static int FindSymbolOrDefault(AvroType reader, string symbol)
    {
        var index = reader.FindSymbol(symbol);
        if (index < 0 && reader.DefaultSymbol != null)
        {
            return reader.FindSymbol(reader.DefaultSymbol);
        }

        return index;
    }

    private void PlanFields(AvroReadPlan plan)
    {
        var reader = plan.Reader;
        var writer = plan.Writer;
        var targets = new List<AvroFieldTarget>?[writer.Fields.Count];
        var missing = new List<AvroMissingField>();
        foreach (var field in reader.Fields)
        {
            var name = JsonEncodedText.Encode(field.Name);
            if (FindWriterField(writer, field) is { } source)
            {
                targets[source.Position] ??= [];
                targets[source.Position]!.Add(
                    new AvroFieldTarget(field, name, GetOrQueuePlan(field.Type, source.Type)));
            }
            else if (field.Default != null)
            {
                missing.Add(new AvroMissingField(field, name, GetOrQueuePlan(field.Type, field.Type)));
            }
            else
            {
                MarkUnreadable(
                    plan,
                    $"The field '{field.Name}' of '{reader.BranchName}' has no default, and the data does not have it.");
                return;
            }
        }

        plan.Fields = [.. writer.Fields.Select(field => PlanWriterField(field, targets[field.Position]))];
        plan.MissingFields = [.. missing];
    }

    private static AvroField? FindWriterField(AvroType writer, AvroField readerField)
    {
        var names = readerField.Aliases.Prepend(readerField.Name);
        return names.Select(writer.FieldsByName.GetValueOrDefault).FirstOrDefault(field => field != null);
    }

    private AvroFieldReadPlan PlanWriterField(AvroField field, List<AvroFieldTarget>? targets)
    {
        if (targets is null)
        {
            return new AvroFieldReadPlan([], AvroSkipper.Of(field.Type, _skippers));
        }

        return new AvroFieldReadPlan([.. targets]);
    }

    private AvroReadPlan PlanReadIntoUnion(AvroReadPlan plan, int branch)
    {
        if (branch < 0)
        {
            return MarkUnreadable(plan, $"No branch of the union reads data of '{plan.Writer.BranchName}'.");
        }

        var type = plan.Reader.Parts[branch];
        plan.Action = AvroAction.IntoUnion;
        plan.Branch = branch;
        plan.BranchName = JsonEncodedText.Encode(type.BranchName);
        plan.Parts = [GetOrQueuePlan(type, plan.Writer)];
        return plan;
    }

    /// <summary>
    /// Prefers the branch of the same type, then a branch of the same kind, then a branch that the type can be promoted
    /// to. Branches that can read all of the writer's data come before all others.
    /// </summary>
    private int FindBranch(AvroType union, AvroType writer)
    {
        var branches = Enumerable.Range(0, union.Parts.Count).OrderBy(i => RankBranch(union.Parts[i], writer)).ToList();
        var compatibleBranch = branches.FirstOrDefault(
            i => _rules.CanReadAllData(union.Parts[i], writer), defaultValue: -1);
        if (compatibleBranch >= 0)
        {
            return compatibleBranch;
        }

        return branches.FirstOrDefault(i => AvroResolution.Matches(union.Parts[i], writer), defaultValue: -1);
    }

    private static int RankBranch(AvroType branch, AvroType writer)
    {
        if (branch.Kind != writer.Kind)
        {
            return 2;
        }

        return branch.BranchName == writer.BranchName ? 0 : 1;
    }

    private static AvroReadPlan MarkUnreadable(AvroReadPlan plan, string problem)
    {
        plan.Action = AvroAction.Fail;
        plan.Problem = problem;
        return plan;
    }
}
