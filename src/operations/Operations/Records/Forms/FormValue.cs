using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Records.Forms;

/// <summary>The user's input for a form field, before it is converted to JSON.</summary>
public sealed class FormValue
{
    /// <summary>
    /// Limits how many values are created at once. Further objects of a large or recursive schema start collapsed.
    /// </summary>
    private const int MaxValuesPerExpansion = 1000;

    private const int MaxDepth = 30;

    private readonly int _depth;
    private Opened _createdValues;
    private FormValue? _chosen;

    public FormValue(SchemaField field)
        : this(field, new Opened(), depth: 0)
    {
    }

    private FormValue(SchemaField field, Opened createdValues, int depth)
    {
        Field = field;
        _createdValues = createdValues;
        _depth = depth;
        createdValues.Count++;
        Text = field.Kind switch
        {
            FieldKind.YesNo when !field.IsOptional => "false",
            FieldKind.Choice when !field.IsOptional => field.Choices.FirstOrDefault() ?? "",
            _ => ""
        };
        var isWithinLimits = createdValues.Count < MaxValuesPerExpansion && depth < MaxDepth;
        if (field.Kind == FieldKind.Object && !field.IsOptional && isWithinLimits)
        {
            CreateParts();
        }

        if (field.Kind == FieldKind.Union)
        {
            Branch = NullBranch;
        }

        if (field.Default is { } json)
        {
            using var document = JsonDocument.Parse(json);
            FillFromDefault(document.RootElement);
        }
    }

    public SchemaField Field { get; }

    /// <summary>The input of a field without parts. An optional field is omitted if this is empty.</summary>
    public string Text { get; set; }

    /// <summary>The key, if this is a value in a map.</summary>
    public string Name { get; set; } = "";

    /// <summary>The validation error, if any.</summary>
    public string? Problem { get; private set; }

    /// <summary>For a union, the index of the selected branch.</summary>
    public int Branch
    {
        get;
        set
        {
            if (field != value)
            {
                field = value;
                _chosen = null;
            }
        }
    }

    /// <summary>For a union, the value of the selected branch.</summary>
    public FormValue Chosen => _chosen ??= new FormValue(Field.Parts[Branch], _createdValues, _depth + 1);

    /// <summary>Whether an object is present. An absent object has no parts to fill in.</summary>
    public bool IsGiven { get; private set; }

    /// <summary>The members of an object, list or map.</summary>
    public List<FormValue> Parts { get; } = [];

    /// <summary>Marks an object as present and creates its fields, or as absent and removes them.</summary>
    public void Give(bool isGiven)
    {
        Parts.Clear();
        _createdValues = new Opened();
        IsGiven = false;
        if (isGiven)
        {
            CreateParts();
        }
    }

    /// <summary>Adds a value to a list or map.</summary>
    public FormValue Add()
    {
        var added = new FormValue(Field.Parts[0], _createdValues, _depth + 1);
        Parts.Add(added);
        return added;
    }

    /// <summary>Writes the value as the JSON that the schema's codec expects.</summary>
    /// <param name="place">The slash-separated JSON path of this value.</param>
    /// <param name="places">Receives the form value for each path, so that codec errors can be mapped back.</param>
    /// <returns>False where a value cannot be read; its <see cref="Problem"/> says why.</returns>
    internal bool TryWrite(Utf8JsonWriter json, string place, Dictionary<string, FormValue> places)
    {
        Problem = null;
        places[place] = this;
        switch (Field.Kind)
        {
            case FieldKind.Null:
                json.WriteNullValue();
                return true;
            case FieldKind.Object:
                json.WriteStartObject();
                var isValid = true;
                foreach (var part in Parts.Where(part => !part.IsOmitted))
                {
                    json.WritePropertyName(part.Field.Name);
                    isValid &= part.TryWrite(json, $"{place}/{part.Field.Name}", places);
                }

                json.WriteEndObject();
                return isValid;
            case FieldKind.List or FieldKind.Map:
                return TryWriteItems(json, place, places);
            case FieldKind.Union when Chosen.Field.Branch is { } branch:
                json.WriteStartObject();
                json.WritePropertyName(branch);
                var isChosenValid = Chosen.TryWrite(json, $"{place}/{branch}", places);
                json.WriteEndObject();
                return isChosenValid;
            case FieldKind.Union:
                return Chosen.TryWrite(json, place, places);
            default:
                return TryWriteText(json);
        }
    }

    internal void SetError(string problem) => Problem = problem;

    private int NullBranch => Math.Max(0, Field.Parts.ToList().FindIndex(part => part.Kind == FieldKind.Null));

    private bool IsOmitted => Field.IsOptional && Field.Kind switch
    {
        FieldKind.Object => !IsGiven,
        FieldKind.List or FieldKind.Map => Parts.Count == 0,
        FieldKind.Union or FieldKind.Null => false,
        _ => Text.Length == 0,
    };

    private bool TryWriteItems(Utf8JsonWriter json, string path, Dictionary<string, FormValue> valuesByPath)
    {
        var isMap = Field.Kind == FieldKind.Map;
        var isValid = true;
        var index = 0;
        if (isMap)
        {
            json.WriteStartObject();
        }
        else
        {
            json.WriteStartArray();
        }

        foreach (var part in Parts)
        {
            if (isMap)
            {
                json.WritePropertyName(part.Name);
            }

            var segment = isMap ? part.Name : index.ToString(CultureInfo.InvariantCulture);
            isValid &= part.TryWrite(json, $"{path}/{segment}", valuesByPath);
            index++;
        }

        if (isMap)
        {
            json.WriteEndObject();
        }
        else
        {
            json.WriteEndArray();
        }

        return isValid;
    }

    private bool TryWriteText(Utf8JsonWriter json)
    {
        try
        {
            var text = Text.Trim();
            switch (Field.Kind)
            {
                case var _ when Field.Convert is { } convert:
                    json.WriteRawValue(convert(Text));
                    break;
                case FieldKind.WholeNumber when Int128.TryParse(
                    text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number):
                    json.WriteRawValue(number.ToString(CultureInfo.InvariantCulture));
                    break;
                case FieldKind.DecimalNumber
                    when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
                        && double.IsFinite(number):
                    json.WriteRawValue(FormatDecimal(text, number));
                    break;
                case FieldKind.WholeNumber or FieldKind.DecimalNumber when text.Length == 0:
                    throw new FormatException("A number is missing.");
                case FieldKind.WholeNumber:
                    throw new FormatException($"'{text}' is no whole number.");
                case FieldKind.DecimalNumber:
                    throw new FormatException($"'{text}' is no number.");
                case FieldKind.YesNo:
                    json.WriteBooleanValue(text == "true");
                    break;
                case FieldKind.Json:
                    using (var document = JsonDocument.Parse(text.Length == 0 ? "null" : text))
                    {
                        document.WriteTo(json);
                    }

                    break;
                default:
                    json.WriteStringValue(Text);
                    break;
            }

            return true;
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            Problem = e is JsonException ? $"This is no JSON: {e.Message}" : e.Message;
            json.WriteNullValue();
            return false;
        }
    }

    private static string FormatDecimal(string text, double approximation)
    {
        if (decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var exact))
        {
            return exact.ToString(CultureInfo.InvariantCulture);
        }

        return approximation.ToString("R", CultureInfo.InvariantCulture);
    }

    private void CreateParts()
    {
        IsGiven = true;
        foreach (var part in Field.Parts)
        {
            Parts.Add(new FormValue(part, _createdValues, _depth + 1));
        }
    }

    /// <summary>Fills the value from a default in the schema.</summary>
    private void FillFromDefault(JsonElement json)
    {
        switch (Field.Kind)
        {
            case FieldKind.Object when json.ValueKind == JsonValueKind.Object:
                foreach (var part in Parts)
                {
                    if (json.TryGetProperty(part.Field.Name, out var value))
                    {
                        part.FillFromDefault(value);
                    }
                }

                break;
            case FieldKind.List when json.ValueKind == JsonValueKind.Array:
                foreach (var item in json.EnumerateArray())
                {
                    Add().FillFromDefault(item);
                }

                break;
            case FieldKind.Map when json.ValueKind == JsonValueKind.Object:
                foreach (var member in json.EnumerateObject())
                {
                    var added = Add();
                    added.Name = member.Name;
                    added.FillFromDefault(member.Value);
                }

                break;
            case FieldKind.Union:
                // An Avro default belongs to the first branch, except that newer schemas may give null for another
                // branch.
                Branch = json.ValueKind == JsonValueKind.Null ? NullBranch : 0;
                Chosen.FillFromDefault(json);
                break;
            case FieldKind.Null:
                break;
            default:
                Text = json.ValueKind switch
                {
                    JsonValueKind.String => json.GetString()!,
                    JsonValueKind.Null => "",
                    _ => json.GetRawText(),
                };
                break;
        }
    }

    /// <summary>A counter shared by all values that are created when the form or an object is expanded.</summary>
    private sealed class Opened
    {
        public int Count { get; set; }
    }
}
