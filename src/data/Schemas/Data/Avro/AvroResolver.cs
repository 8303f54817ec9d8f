using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Finds how data of one schema is read with another.</summary>
/// <remarks>
/// Everything that <see cref="AvroResolution"/> allows can be read, and that class also decides which branch of a union is used. If it finds a
/// problem, such as a symbol that one enum lacks, data that does not touch the problem can still be read.
/// </remarks>
internal sealed class AvroResolver
{
    /// <summary>
    /// Limits the fields and branches that are examined. With recursive types, every reader's type may be paired with every writer's type.
    /// </summary>
    private const int MaxSteps = 1_000_000;

    private readonly AvroResolution _rules = new(new ReadingCheck());
    private readonly Dictionary<(AvroType Reader, AvroType Writer), AvroReadPlan> _readings = [];
    private readonly Dictionary<AvroType, AvroSkipper> _skippers = [];

    // A queue instead of recursion, because the pairs of types can form a long chain.
    private readonly Queue<AvroReadPlan> _unfinished = [];
    private long _steps;

    /// <exception cref="InvalidSchemaException">The schemas are too large to be resolved against each other.</exception>
    public static AvroReadPlan Resolve(AvroType reader, AvroType writer)
    {
        var resolver = new AvroResolver();
        var first = resolver.Read(reader, writer);
        try
        {
            while (resolver._unfinished.TryDequeue(out var reading))
            {
                resolver.Finish(reading);
            }
        }
        catch (Exception exception) when (exception is TimeoutException or InsufficientExecutionStackException)
        {
            throw new InvalidSchemaException("The schemas are too large, or nested too deeply, to read data of one with the other.", exception);
        }

        return first;
    }

    private AvroReadPlan Read(AvroType reader, AvroType writer)
    {
        if (!_readings.TryGetValue((reader, writer), out var reading))
        {
            _readings[(reader, writer)] = reading = new AvroReadPlan(reader, writer);
            _unfinished.Enqueue(reading);
        }

        return reading;
    }

    private void Finish(AvroReadPlan reading)
    {
        var reader = reading.Reader;
        var writer = reading.Writer;
        // Count only pairs of different types: the work for a single schema is already bounded by the length of its text.
        if (reader != writer
            && (_steps += 1 + reader.Fields.Count + reader.Parts.Count + writer.Fields.Count + writer.Parts.Count + writer.Symbols.Count) > MaxSteps)
        {
            throw new TimeoutException();
        }

        if (writer.Kind == AvroKind.Union)
        {
            reading.Action = AvroAction.FromUnion;
            reading.Parts = reader == writer
                ? [.. writer.Parts.Select((branch, i) => IntoUnion(new AvroReadPlan(reader, branch), i))]
                : [.. writer.Parts.Select(branch => Read(reader, branch))];
        }
        else if (reader.Kind == AvroKind.Union)
        {
            IntoUnion(reading, FindBranch(reader, writer));
        }
        else if (reader != writer && !AvroResolution.Matches(reader, writer))
        {
            Fail(reading, $"Data of '{writer.BranchName}' cannot be read as '{reader.BranchName}'.");
        }
        else
        {
            FinishValue(reading);
        }
    }

    private void FinishValue(AvroReadPlan reading)
    {
        var reader = reading.Reader;
        var writer = reading.Writer;
        switch (writer.Kind)
        {
            case AvroKind.Record:
                reading.Action = AvroAction.Record;
                FinishFields(reading);
                break;
            case AvroKind.Enum:
                reading.Action = AvroAction.Enum;
                var other = reader.DefaultSymbol == null ? -1 : reader.FindSymbol(reader.DefaultSymbol);
                reading.Symbols = [.. writer.Symbols.Select(symbol => reader.HasSymbol(symbol) ? reader.FindSymbol(symbol) : other)];
                break;
            case AvroKind.Fixed:
                reading.Action = AvroAction.Fixed;
                break;
            case AvroKind.Array or AvroKind.Map:
                reading.Action = writer.Kind == AvroKind.Array ? AvroAction.Array : AvroAction.Map;
                reading.Parts = [Read(reader.Parts[0], writer.Parts[0])];
                break;
            default:
                reading.Action = AvroAction.Primitive;
                break;
        }
    }

    private void FinishFields(AvroReadPlan reading)
    {
        var reader = reading.Reader;
        var writer = reading.Writer;
        var targets = new List<AvroFieldTarget>?[writer.Fields.Count];
        var missing = new List<AvroMissingField>();
        foreach (var field in reader.Fields)
        {
            var name = JsonEncodedText.Encode(field.Name);
            if (field.Aliases.Prepend(field.Name).Select(writer.FieldsByName.GetValueOrDefault).FirstOrDefault(source => source != null)
                is { } source)
            {
                (targets[source.Position] ??= []).Add(new AvroFieldTarget(field, name, Read(field.Type, source.Type)));
            }
            else if (field.Default != null)
            {
                missing.Add(new AvroMissingField(field, name, Read(field.Type, field.Type)));
            }
            else
            {
                Fail(reading, $"The field '{field.Name}' of '{reader.BranchName}' has no default, and the data does not have it.");
                return;
            }
        }

        reading.Fields = [.. writer.Fields.Select(field => targets[field.Position] is { } taken
            ? new AvroFieldReadPlan([.. taken])
            : new AvroFieldReadPlan([], AvroSkipper.Of(field.Type, _skippers)))];
        reading.Missing = [.. missing];
    }

    private AvroReadPlan IntoUnion(AvroReadPlan reading, int branch)
    {
        if (branch < 0)
        {
            return Fail(reading, $"No branch of the union reads data of '{reading.Writer.BranchName}'.");
        }

        var type = reading.Reader.Parts[branch];
        reading.Action = AvroAction.IntoUnion;
        reading.Branch = branch;
        reading.BranchName = JsonEncodedText.Encode(type.BranchName);
        reading.Parts = [Read(type, reading.Writer)];
        return reading;
    }

    /// <summary>
    /// Prefers the branch of the same type, then a branch of the same kind, then a branch that the type can be promoted to. Branches that can read
    /// all of the writer's data come before all others.
    /// </summary>
    private int FindBranch(AvroType union, AvroType writer)
    {
        var branches = Enumerable.Range(0, union.Parts.Count)
            .OrderBy(i => union.Parts[i].Kind != writer.Kind ? 2 : union.Parts[i].BranchName != writer.BranchName ? 1 : 0).ToList();
        foreach (var i in branches.Where(i => _rules.Allows(union.Parts[i], writer)))
        {
            return i;
        }

        foreach (var i in branches.Where(i => AvroResolution.Matches(union.Parts[i], writer)))
        {
            return i;
        }

        return -1;
    }

    private static AvroReadPlan Fail(AvroReadPlan reading, string problem)
    {
        reading.Action = AvroAction.Fail;
        reading.Problem = problem;
        return reading;
    }
}
