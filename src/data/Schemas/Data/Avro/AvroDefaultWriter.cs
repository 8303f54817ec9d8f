using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Writes the default of a field as data of its type. A default does not name its union branch: the first branch that
/// fits is used.
/// </summary>
internal ref struct AvroDefaultWriter(IBufferWriter<byte> destination)
{
    /// <summary>
    /// Limits the result: a record's missing members take their own defaults, so a short text can expand to much data.
    /// </summary>
    private const int MaxBytes = 1024 * 1024;

    private readonly AvroDefaults _validator = new();
    private AvroEncoder _encoder = new(destination);
    private int _nestedDefaultBytes;

    /// <exception cref="FormatException">The field has no default, or the default does not fit its type.</exception>
    public static byte[] Write(AvroField field)
    {
        if (field.Default == null)
        {
            throw new FormatException($"The field '{field.Name}' is missing, and has no default.");
        }

        // Check the stack: in a schema that was registered without validation, a default may contain itself.
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new FormatException($"The default of the field '{field.Name}' is nested too deeply.");
        }

        var data = new ArrayBufferWriter<byte>();
        var writer = new AvroDefaultWriter(data);
        try
        {
            if (!writer._validator.IsValidDefault(field.Type, field.Default))
            {
                throw new FormatException(
                    $"The default of the field '{field.Name}' is not of its type, {field.Type.BranchName}.");
            }

            writer.Write(field.Type, field.Default);
        }
        catch (InvalidSchemaException exception)
        {
            throw new FormatException(exception.Message, exception);
        }

        writer._encoder.Flush();
        return data.WrittenSpan.ToArray();
    }

    private void Write(AvroType type, JsonData value)
    {
        switch (type.Kind)
        {
            case AvroKind.Null:
                break;
            case AvroKind.Boolean:
                _encoder.WriteBoolean(value.IsTrue);
                break;
            case AvroKind.Int or AvroKind.Long:
                _encoder.WriteLong(long.Parse(value.Text, CultureInfo.InvariantCulture));
                break;
            case AvroKind.Float:
                _encoder.WriteFloat(float.Parse(value.Text, CultureInfo.InvariantCulture));
                break;
            case AvroKind.Double:
                _encoder.WriteDouble(double.Parse(value.Text, CultureInfo.InvariantCulture));
                break;
            case AvroKind.String:
                _encoder.WriteString(value.Text);
                break;
            case AvroKind.Bytes:
                _encoder.WriteBytes(Encoding.Latin1.GetBytes(value.Text));
                break;
            case AvroKind.Fixed:
                _encoder.WriteFixed(Encoding.Latin1.GetBytes(value.Text));
                break;
            case AvroKind.Enum:
                _encoder.WriteLong(type.FindSymbol(value.Text));
                break;
            case AvroKind.Union:
                var branch = 0;
                while (!_validator.IsValidDefault(type.Parts[branch], value))
                {
                    branch++;
                }

                _encoder.WriteBranch(branch);
                Write(type.Parts[branch], value);
                break;
            case AvroKind.Record:
                WriteFields(type, value);
                break;
            default:
                WriteItems(type, value);
                break;
        }
    }

    private void WriteFields(AvroType record, JsonData value)
    {
        foreach (var field in record.Fields)
        {
            if (value[field.Name] is { } member)
            {
                Write(field.Type, member);
                continue;
            }

            _nestedDefaultBytes += field.DefaultData.Length;
            if (_nestedDefaultBytes > MaxBytes)
            {
                throw new FormatException($"The defaults of '{record.BranchName}' have more than {MaxBytes} bytes.");
            }

            _encoder.WriteFixed(field.DefaultData);
        }
    }

    private void WriteItems(AvroType type, JsonData value)
    {
        _encoder.BeginItems(value.Items.Count + value.Members.Count);
        foreach (var item in value.Items)
        {
            Write(type.Parts[0], item);
        }

        foreach (var (key, item) in value.Members)
        {
            _encoder.WriteString(key);
            Write(type.Parts[0], item);
        }

        _encoder.EndItems();
    }
}
