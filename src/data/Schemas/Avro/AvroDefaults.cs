using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Checks whether a default value fits its field's type, in the JSON encoding that the specification defines for
/// defaults.
/// </summary>
internal sealed class AvroDefaults
{
    /// <summary>
    /// Limits the checks of a value against a type: an array of unions needs one for each pair of an item and a branch.
    /// </summary>
    private const int MaxSteps = 2_000_000;

    // Caches the results for records. Missing members take their own defaults, which may again be records: without the
    // cache, the work would double with each level, and the check of a default that contains itself would never end. A
    // pair that is still being checked counts as not fitting.
    private readonly Dictionary<(AvroType Record, JsonData Value), bool> _recordResults = [];

    private int _steps;

    public bool IsValidDefault(AvroType type, JsonData value)
    {
        _steps++;
        if (_steps > MaxSteps)
        {
            throw new InvalidSchemaException("The defaults are too large to be checked.");
        }

        return type.Kind switch
        {
            AvroKind.Null => value.Kind == JsonKind.Null,
            AvroKind.Boolean => value.Kind == JsonKind.Boolean,
            AvroKind.Int => value.Kind == JsonKind.Number
                && int.TryParse(value.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _),
            AvroKind.Long => value.Kind == JsonKind.Number
                && long.TryParse(value.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _),
            AvroKind.Float or AvroKind.Double => value.Kind == JsonKind.Number,
            AvroKind.String => value.Kind == JsonKind.Text,
            AvroKind.Bytes => value.Kind == JsonKind.Text && IsByteString(value.Text),
            AvroKind.Fixed => value.Kind == JsonKind.Text && value.Text.Length == type.Size && IsByteString(value.Text),
            AvroKind.Enum => value.Kind == JsonKind.Text && type.HasSymbol(value.Text),
            AvroKind.Array =>
                value.Kind == JsonKind.Array && value.Items.All(item => IsValidDefault(type.Parts[0], item)),
            AvroKind.Map => value.Kind == JsonKind.Object
                && value.Members.Values.All(member => IsValidDefault(type.Parts[0], member)),
            AvroKind.Union => type.Parts.Any(branch => IsValidDefault(branch, value)),
            _ => value.Kind == JsonKind.Object && IsValidRecordDefault(type, value),
        };
    }

    /// <summary>In Avro's JSON, bytes are a string with one character for each byte.</summary>
    private static bool IsByteString(string text) => text.All(c => c <= byte.MaxValue);

    private bool IsValidRecordDefault(AvroType record, JsonData value)
    {
        if (_recordResults.TryGetValue((record, value), out var cached))
        {
            return cached;
        }

        if (!System.Runtime.CompilerServices.RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new InvalidSchemaException(
                $"The defaults of the record '{record.Name!.Full}' are nested too deeply.");
        }

        _recordResults[(record, value)] = false;
        var isValid = record.Fields.All(HasValidValue);
        _recordResults[(record, value)] = isValid;
        return isValid;

        bool HasValidValue(AvroField field)
        {
            var member = value[field.Name] ?? field.Default;
            return member is not null && IsValidDefault(field.Type, member);
        }
    }
}
