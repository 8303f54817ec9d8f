using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>What MessagePack and CBOR share when they are shown as JSON.</summary>
internal static class PackedJson
{
    public const int MaxDepth = 200;

    /// <summary>Writes NaN and the infinities as strings, because JSON has no such numbers.</summary>
    public static void WriteDouble(double number, Utf8JsonWriter json)
    {
        if (double.IsFinite(number))
        {
            json.WriteNumberValue(number);
        }
        else
        {
            json.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
        }
    }
}
