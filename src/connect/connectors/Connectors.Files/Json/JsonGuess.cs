using System.Runtime.InteropServices;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Infers the schema of a field from all of its values in a file.</summary>
internal sealed class JsonGuess
{
    private const int MaxFields = 5000;

    private readonly Dictionary<string, JsonGuess> _fields = [];
    private JsonGuess? _element;
    private Kinds _kinds;

    [Flags]
    private enum Kinds
    {
        None = 0,
        Text = 1,
        Boolean = 2,
        Whole = 4,
        Number = 8,
        Object = 16,
        Array = 32,

        /// <summary>An integer that is too large for a double to hold exactly.</summary>
        Long = 64,
    }

    /// <param name="fieldCount">How many fields the whole file has so far.</param>
    /// <exception cref="DataException">The file has too many different fields.</exception>
    public void Add(JsonElement value, ref int fieldCount)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.String:
                _kinds |= Kinds.Text;
                break;
            case JsonValueKind.True or JsonValueKind.False:
                _kinds |= Kinds.Boolean;
                break;
            case JsonValueKind.Number:
                _kinds |= ClassifyNumber(NumberNotation.GetShapes(JsonMarshal.GetRawUtf8Value(value)));
                break;
            case JsonValueKind.Array:
                _kinds |= Kinds.Array;
                _element ??= new JsonGuess();
                foreach (var item in value.EnumerateArray())
                {
                    _element.Add(item, ref fieldCount);
                }

                break;
            case JsonValueKind.Object:
                _kinds |= Kinds.Object;
                foreach (var field in value.EnumerateObject())
                {
                    if (!_fields.TryGetValue(field.Name, out var guess))
                    {
                        guess = new JsonGuess();
                        _fields[field.Name] = guess;
                        fieldCount++;
                        if (fieldCount > MaxFields)
                        {
                            throw new DataException(
                                $"There are more than {MaxFields} different fields. Give them in {SchemaConfig.Value}, or use "
                                    + "SpoolDirSchemaLessJsonSourceConnector.");
                        }
                    }

                    guess.Add(field.Value, ref fieldCount);
                }

                break;
        }
    }

    /// <summary>Builds a struct schema from the fields seen so far.</summary>
    public Schema ToStruct(string name, FieldTypes types)
    {
        var fields = new List<Field>();
        foreach (var (fieldName, guess) in _fields)
        {
            var schema = types == FieldTypes.None ? Schema.String.Optional() : guess.InferSchema($"{name}.{fieldName}");
            fields.Add(new Field(fieldName, schema));
        }

        return Schema.OfStruct(name, [.. fields]);
    }

    /// <summary>A number that would lose digits becomes a string.</summary>
    private static Kinds ClassifyNumber(NumberShapes shapes) =>
        (shapes & (NumberShapes.Whole | NumberShapes.Point)) switch
        {
            NumberShapes.Whole | NumberShapes.Point => Kinds.Whole,
            NumberShapes.Whole => Kinds.Long,
            NumberShapes.Point => Kinds.Number,
            _ => Kinds.Text,
        };

    /// <summary>A field with values of several types becomes a string that holds their JSON.</summary>
    private Schema InferSchema(string name) => (_kinds switch
    {
        Kinds.Boolean => Schema.Boolean,
        Kinds.Whole or Kinds.Long or (Kinds.Whole | Kinds.Long) => Schema.Int64,
        Kinds.Number or (Kinds.Number | Kinds.Whole) => Schema.Float64,
        Kinds.Object when _fields.Count > 0 => ToStruct(name, FieldTypes.All),
        Kinds.Array => Schema.OfArray(_element!.InferSchema(name)),
        _ => Schema.String,
    }).Optional();
}
