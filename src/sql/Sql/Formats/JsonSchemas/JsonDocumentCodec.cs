using System.Buffers;
using System.Collections;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Reads and writes JSON in the shape that a schema describes.</summary>
internal sealed class JsonDocumentCodec(DataType schema, JsonShape shape, bool padsDecimals)
    : SchemaCodec(schema, shape.Type)
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public override void Write(object? value, IBufferWriter<byte> destination)
    {
        using var json = new Utf8JsonWriter(destination, Options);
        Write(json, shape, value);
    }

    public override object? Read(ReadOnlySpan<byte> data)
    {
        try
        {
            var reader = new Utf8JsonReader(RecordJson.Repair(data));
            reader.Read();
            return Read(shape, ref reader);
        }
        catch (JsonException e)
        {
            throw new FormatException($"The data is no JSON: {e.Message}", e);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("The JSON has a text that is no UTF-8.", e);
        }
    }

    private void Write(Utf8JsonWriter json, JsonShape shape, object? value)
    {
        switch (shape.Form, value)
        {
            case (JsonForm.List, IList list):
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, shape.Parts[0], item);
                }

                json.WriteEndArray();
                break;
            case (JsonForm.Members, IDictionary<object, object?> map):
                json.WriteStartObject();
                foreach (var (key, item) in map)
                {
                    json.WritePropertyName(Values.TextOf(key, SqlType.String));
                    Write(json, shape.Parts[1], item);
                }

                json.WriteEndObject();
                break;
            case (JsonForm.Pairs, IDictionary<object, object?> map):
                json.WriteStartArray();
                foreach (var (key, item) in map)
                {
                    json.WriteStartObject();
                    json.WritePropertyName(JsonSchemaNames.Key);
                    Write(json, shape.Parts[0], key);
                    json.WritePropertyName(JsonSchemaNames.Value);
                    Write(json, shape.Parts[1], item);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
                break;
            case (JsonForm.Fields, object?[] fields):
                json.WriteStartObject();
                for (var i = 0; i < fields.Length; i++)
                {
                    if (fields[i] is null && !shape.Parts[i].AcceptsNull)
                    {
                        continue;
                    }

                    json.WritePropertyName(((StructType)shape.Type).Fields[i].Name);
                    Write(json, shape.Parts[i], fields[i]);
                }

                json.WriteEndObject();
                break;
            case (JsonForm.Choice, object?[] choice):
                var chosenIndex = SqlForm.FindChosenIndex(choice);
                var chosenValue = chosenIndex < 0 ? null : choice[chosenIndex];
                Write(json, shape.Parts[Math.Max(0, chosenIndex)], chosenValue);
                break;
            default:
                SqlJsonCodec.Write(json, value, shape.Type, padsDecimals);
                break;
        }
    }

    private static object? Read(JsonShape shape, ref Utf8JsonReader json)
    {
        switch (shape.Form, json.TokenType)
        {
            case (_, JsonTokenType.Null):
                return null;
            case (JsonForm.List, JsonTokenType.StartArray):
                var list = new List<object?>();
                while (json.Read() && json.TokenType != JsonTokenType.EndArray)
                {
                    list.Add(Read(shape.Parts[0], ref json));
                }

                return list;
            case (JsonForm.Members, JsonTokenType.StartObject):
                var map = new Dictionary<object, object?>();
                while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
                {
                    var name = json.GetString()!;
                    json.Read();
                    map[name] = Read(shape.Parts[1], ref json);
                }

                return map;
            case (JsonForm.Pairs, JsonTokenType.StartArray):
                return ReadPairs(shape, ref json);
            case (JsonForm.Fields, JsonTokenType.StartObject):
                return ReadFields(shape, ref json);
            case (JsonForm.Choice, _):
                var choice = new object?[shape.Parts.Count];
                var chosenIndex = 0;
                while (chosenIndex < choice.Length && !MatchesShape(shape.Parts[chosenIndex], json))
                {
                    chosenIndex++;
                }

                if (chosenIndex == choice.Length)
                {
                    throw new FormatException("The JSON is none of the schema's alternatives.");
                }

                choice[chosenIndex] = Read(shape.Parts[chosenIndex], ref json);
                return choice;
            case (JsonForm.Value, JsonTokenType.String)
                when shape.Base64 is { } stored && json.TryGetBytesFromBase64(out var digits):
                return stored.Read(digits);
            default:
                return SqlJsonCodec.Read(ref json, shape.Type);
        }
    }

    private static object?[] ReadFields(JsonShape shape, ref Utf8JsonReader json)
    {
        var fields = ((StructType)shape.Type).Fields;
        var values = new object?[fields.Count];
        var nextField = 0;
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            // Most documents have the order of the schema, so the search starts after the previous field.
            var searchOffset = 0;
            while (searchOffset < values.Length
                && !json.ValueTextEquals(fields[(nextField + searchOffset) % values.Length].Name))
            {
                searchOffset++;
            }

            json.Read();
            if (searchOffset == values.Length)
            {
                json.Skip();
                continue;
            }

            var field = (nextField + searchOffset) % values.Length;
            try
            {
                values[field] = Read(shape.Parts[field], ref json);
            }
            catch (Exception e) when (FieldException.IsCausedByValue(e))
            {
                throw FieldException.Of(fields[field].Name, fields[field].Type, e);
            }

            nextField = field + 1;
        }

        return values;
    }

    private static Dictionary<object, object?> ReadPairs(JsonShape shape, ref Utf8JsonReader json)
    {
        var map = new Dictionary<object, object?>();
        while (json.Read() && json.TokenType == JsonTokenType.StartObject)
        {
            object? key = null;
            object? value = null;
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                var isKey = json.ValueTextEquals(JsonSchemaNames.Key);
                var isValue = json.ValueTextEquals(JsonSchemaNames.Value);
                json.Read();
                if (isKey)
                {
                    key = Read(shape.Parts[0], ref json);
                }
                else if (isValue)
                {
                    value = Read(shape.Parts[1], ref json);
                }
                else
                {
                    json.Skip();
                }
            }

            if (key is null)
            {
                throw new FormatException("An entry of the map has no key.");
            }

            map[key] = value;
        }

        if (json.TokenType != JsonTokenType.EndArray)
        {
            throw new FormatException("An entry of the map is no object with a key and a value.");
        }

        return map;
    }

    /// <param name="json">A copy of the reader, so it may be advanced.</param>
    private static bool MatchesShape(JsonShape shape, Utf8JsonReader json)
    {
        switch (shape.Form, json.TokenType)
        {
            case (JsonForm.List or JsonForm.Pairs, JsonTokenType.StartArray)
                or (JsonForm.Members, JsonTokenType.StartObject):
                return true;
            case (JsonForm.Value, JsonTokenType.String):
                return shape.Type == SqlType.String
                    || (shape.Type == SqlType.Bytes && json.TryGetBytesFromBase64(out _));
            case (JsonForm.Value, JsonTokenType.True or JsonTokenType.False):
                return shape.Type == SqlType.Boolean;
            case (JsonForm.Value, JsonTokenType.Number):
                if (shape.Type is DecimalType or FloatType || shape.Type == SqlType.Double)
                {
                    return true;
                }

                var isInteger = shape.Type != SqlType.String
                    && shape.Type != SqlType.Boolean
                    && shape.Type != SqlType.Bytes;
                return isInteger && json.TryGetInt64(out _);
            case (JsonForm.Fields, JsonTokenType.StartObject):
                while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
                {
                    var name = json.GetString();
                    if (!((StructType)shape.Type).Fields.Any(field => field.Name == name))
                    {
                        return false;
                    }

                    json.Read();
                    json.Skip();
                }

                return true;
            default:
                return false;
        }
    }
}
