namespace Milena.Host.Configuration.Hocon;

/// <summary>
/// Applies the assignments of a file in their order: fills in substitutions, joins the parts of values, and merges
/// objects.
/// </summary>
/// <param name="findVariable">Looks up an environment variable if the file does not define a substitution.</param>
/// <param name="replaced">Called with the old and the new value when an assignment replaces an earlier one.</param>
internal sealed class HoconResolver(
    IReadOnlyList<Assignment> assignments, Func<string, string?> findVariable, Action<Value, Value> replaced)
{
    private readonly Dictionary<Assignment, Value?> _values = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Assignment> _resolving = new(ReferenceEqualityComparer.Instance);

    /// <exception cref="HoconException">
    /// A substitution has no value, or a value mixes text, arrays and blocks.
    /// </exception>
    public Value.Object Resolve() => ApplyAssignments(assignments, position: 0, reportsReplaced: true);

    private Value.Object ApplyAssignments(IEnumerable<Assignment> fields, int position, bool reportsReplaced)
    {
        var root = new Value.Object(position, []);
        foreach (var field in fields)
        {
            var nested = NestUnderPath(field, ResolveAssignment(field));
            var hasSubstitution = field.Parts.Any(part => part is Part.Substitution);
            root = (Value.Object)MergeValues(root, nested, reportsReplaced, overrides: hasSubstitution);
        }

        return root;
    }

    /// <summary>Turns <c>a.b = value</c> into <c>{ a { b = value } }</c>.</summary>
    private static Value.Object NestUnderPath(Assignment field, Value? value)
    {
        var nested = new Value.Object(field.Position, []);
        if (value is not null)
        {
            nested.Fields[field.Path[^1]] = value;
        }

        foreach (var name in field.Path[..^1].Reverse())
        {
            nested = new Value.Object(field.Position, new() { [name] = nested });
        }

        return nested;
    }

    /// <param name="overrides">
    /// Whether the later value contains a substitution. That is the usual way to override a value on purpose, so the
    /// replacement is not reported.
    /// </param>
    private Value MergeValues(Value earlier, Value later, bool reportsReplaced, bool overrides = false)
    {
        if (earlier is not Value.Object first || later is not Value.Object second)
        {
            var isDeliberate = overrides && earlier is not Value.Object && later is not Value.Object;
            if (reportsReplaced && !isDeliberate)
            {
                replaced(earlier, later);
            }

            return later;
        }

        var fields = new OrderedDictionary<string, Value>(first.Fields);
        foreach (var (name, value) in second.Fields)
        {
            fields[name] = fields.TryGetValue(name, out var old)
                ? MergeValues(old, value, reportsReplaced, overrides)
                : value;
        }

        return first with { Fields = fields };
    }

    /// <returns>Null if the value is only optional substitutions that are not defined.</returns>
    private Value? ResolveAssignment(Assignment field)
    {
        if (!_values.TryGetValue(field, out var value))
        {
            _resolving.Add(field);
            if (_resolving.Count > HoconParser.MaxDepth)
            {
                throw new HoconException(
                    field.Position, $"More than {HoconParser.MaxDepth} substitutions wait for each other.");
            }

            value = ConcatenateParts(field.Parts, field.Position);
            _resolving.Remove(field);
            _values[field] = value;
        }

        return value;
    }

    private Value? ConcatenateParts(IReadOnlyList<Part> parts, int position)
    {
        if (parts is [Part.Literal { Text: "null", IsQuoted: false }])
        {
            return new Value.Scalar(position, Text: null);
        }

        var pieces = parts.Select(part => (IsBlank: part is Part.Blanks, Value: ResolvePart(part, position))).ToList();
        var values = pieces.Where(piece => !piece.IsBlank).Select(piece => piece.Value).OfType<Value>().ToList();
        if (values.Count == 0)
        {
            return null;
        }

        if (parts.Count == 1 && values[0] is Value.Scalar scalar)
        {
            return scalar with { Position = position };
        }

        if (values.TrueForAll(value => value is Value.Scalar))
        {
            // The blanks between scalars are part of the string.
            var scalars = pieces.Select(piece => piece.Value).OfType<Value.Scalar>();
            return new Value.Scalar(position, string.Concat(scalars.Select(piece => piece.Text ?? "null")));
        }

        if (values.TrueForAll(value => value is Value.Array))
        {
            return new Value.Array(position, [.. values.Cast<Value.Array>().SelectMany(array => array.Items)]);
        }

        if (values.TrueForAll(value => value is Value.Object))
        {
            return values.Aggregate((first, second) => MergeValues(first, second, reportsReplaced: false));
        }

        throw new HoconException(
            position,
            "The value of this key mixes text, arrays and blocks. Give each setting its own line, and put quotes around brackets.");
    }

    private Value? ResolvePart(Part part, int position) => part switch
    {
        Part.Literal literal => new Value.Scalar(position, literal.Text),
        Part.Blanks blanks => new Value.Scalar(position, blanks.Text),
        Part.Array array => new Value.Array(
            position, [.. array.Items.Select(item => ConcatenateParts(item, position)).OfType<Value>()]),
        Part.Object block => ApplyAssignments(block.Fields, position, reportsReplaced: false),
        _ => ResolveSubstitution((Part.Substitution)part),
    };

    private Value? ResolveSubstitution(Part.Substitution substitution)
    {
        var path = substitution.Path;
        var relevant = assignments.Where(field => IsEitherPrefixOfOther(field.Path, path)).ToList();
        if (relevant.Exists(field => field.Path.Length > path.Length && _resolving.Contains(field)))
        {
            throw new HoconException(
                substitution.Position, "This substitution refers to a block that needs its value.");
        }

        // A field that refers to itself sees the value that it had before.
        var earlierFields = relevant.TakeWhile(field => !_resolving.Contains(field));
        Value? value = ApplyAssignments(earlierFields, substitution.Position, reportsReplaced: false);
        foreach (var name in path)
        {
            value = (value as Value.Object)?.Fields.GetValueOrDefault(name);
        }

        if (value is null && findVariable(string.Join('.', path)) is { } text)
        {
            value = new Value.Scalar(substitution.Position, text);
        }

        if (value is null && !substitution.IsOptional)
        {
            throw new HoconException(
                substitution.Position, "Neither this file nor the environment has a value for this substitution.");
        }

        return value;
    }

    private static bool IsEitherPrefixOfOther(string[] first, string[] second) =>
        first.Zip(second).All(names => names.First == names.Second);
}
