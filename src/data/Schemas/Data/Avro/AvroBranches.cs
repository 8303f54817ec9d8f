using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Finds the branch of a union to which a JSON value belongs.</summary>
/// <remarks>
/// Avro's JSON encoding names the branch: <c>{"string": "a"}</c>. People often omit the name, which is unambiguous if
/// only one branch can hold the value. JSON that is valid in Avro's encoding always keeps that meaning, so it is read
/// as other programs read it. The parameter <c>isPlain</c> selects the human-readable JSON that
/// <see cref="AvroJsonReader"/> describes.
/// </remarks>
internal static class AvroBranches
{
    /// <summary>Limits the branches that are tried, because each branch is tried for each value.</summary>
    private const int MaxBranchesTried = 100;

    public static bool TryGetNamedBranch(AvroType union, JsonElement json, out int branch, out JsonElement value)
    {
        branch = -1;
        value = json;
        if (json.ValueKind == JsonValueKind.Null)
        {
            branch = union.FindBranch("null");
        }
        else if (json.ValueKind == JsonValueKind.Object && json.GetPropertyCount() == 1)
        {
            var member = json.EnumerateObject().First();
            branch = union.FindBranch(JsonValues.GetMemberName(member));
            value = member.Value;
        }

        return branch >= 0;
    }

    /// <exception cref="FormatException">No branch can hold the value, or several can.</exception>
    public static int FindOnlyMatchingBranch(AvroType union, JsonElement json, bool isPlain)
    {
        var branchCount = union.Parts.Count > MaxBranchesTried ? 0 : union.Parts.Count;
        var branches = Enumerable.Range(0, branchCount);
        var matches = branches.Where(i => CanHold(union.Parts[i], json, isPlain)).ToList();
        if (matches.Count == 0 && isPlain)
        {
            // A number such as 1.0 counts as an integer only if no other branch accepts it.
            matches.AddRange(branches.Where(i => TryGetInteger(union.Parts[i], json, out _)));
        }

        if (matches is [var only])
        {
            return only;
        }

        // If no branch accepts a number, retry as plain JSON, where a number can also match a decimal branch.
        if (matches.Count == 0 && !isPlain && json.ValueKind == JsonValueKind.Number)
        {
            return FindOnlyMatchingBranch(union, json, isPlain: true);
        }

        if (matches.Count == 0)
        {
            var allNames = string.Join(", ", union.Parts.Take(MaxBranchesTried).Select(branch => branch.BranchName));
            throw new FormatException($"{JsonValues.Describe(json)} is no value of the union of {allNames}.");
        }

        var names = string.Join(", ", matches.Select(i => union.Parts[i].BranchName));
        throw new FormatException(
            $"{JsonValues.Describe(json)} can be a value of several branches of the union: {names}. "
            + $"Name one, as in {{\"{union.Parts[matches[0]].BranchName}\": …}}.");
    }

    /// <summary>Whether a record or map branch of the union can hold the object as it is.</summary>
    public static bool HasBranchForObject(AvroType union, JsonElement json) =>
        json.ValueKind == JsonValueKind.Object
        && union.Parts.Take(MaxBranchesTried).Any(branch => CanHold(branch, json, isPlain: true));

    /// <returns>False unless the type is int or long, and the value an integer in its range.</returns>
    public static bool TryGetInteger(AvroType type, JsonElement json, out long number)
    {
        if (!JsonValues.TryGetInteger(json, out number))
        {
            return false;
        }

        return type.Kind switch
        {
            AvroKind.Long => true,
            AvroKind.Int => number is >= int.MinValue and <= int.MaxValue,
            _ => false,
        };
    }

    /// <summary>Whether the value is a string for a date or time type, as in plain JSON.</summary>
    public static bool IsTime(AvroType type, JsonElement json) =>
        json.ValueKind == JsonValueKind.String && AvroLogicalText.GetNanosecondsPerUnit(type) != 0;

    /// <exception cref="FormatException">A decimal has more digits after the point than its type allows.</exception>
    public static bool TryGetBytes(AvroType type, JsonElement json, bool isPlain, [NotNullWhen(true)] out byte[]? bytes)
    {
        if (IsDecimal(type, json))
        {
            bytes = AvroLogicalText.ParseDecimal(type, json.GetRawText());
            return true;
        }

        if (!isPlain)
        {
            return JsonValues.TryGetLatin1Bytes(json, out bytes);
        }

        bytes = null;
        return json.ValueKind == JsonValueKind.String && json.TryGetBytesFromBase64(out bytes);
    }

    private static bool IsDecimal(AvroType type, JsonElement json) =>
        json.ValueKind == JsonValueKind.Number && AvroLogicalText.GetDecimalScale(type) != null;

    /// <summary>
    /// Checks only the value itself and the names of its members. Member values are not checked, so that the work does
    /// not multiply with each level.
    /// </summary>
    private static bool CanHold(AvroType type, JsonElement json, bool isPlain) => (type.Kind, json.ValueKind) switch
    {
        (AvroKind.Null, JsonValueKind.Null) => true,
        (AvroKind.Boolean, JsonValueKind.True or JsonValueKind.False) => true,
        (AvroKind.Int, JsonValueKind.Number) => json.TryGetInt32(out _),
        (AvroKind.Long, JsonValueKind.Number) => json.TryGetInt64(out _),
        (AvroKind.Float, _) => JsonValues.TryGetSingle(json, out _),
        (AvroKind.Double, _) => JsonValues.TryGetDouble(json, out _),
        (AvroKind.String, JsonValueKind.String) => true,
        (AvroKind.Int or AvroKind.Long, JsonValueKind.String) => isPlain && IsTime(type, json),
        (AvroKind.Bytes or AvroKind.Fixed, JsonValueKind.Number) => isPlain && IsDecimal(type, json),
        (AvroKind.Bytes, JsonValueKind.String) => TryGetBytes(type, json, isPlain, out _),
        (AvroKind.Fixed, JsonValueKind.String) =>
            TryGetBytes(type, json, isPlain, out var bytes) && bytes.Length == type.Size,
        (AvroKind.Enum, JsonValueKind.String) => type.HasSymbol(JsonValues.GetString(json)),
        (AvroKind.Array, JsonValueKind.Array) => true,
        (AvroKind.Map, JsonValueKind.Object) => true,
        (AvroKind.Record, JsonValueKind.Object) => HasMatchingFields(type, json),
        _ => false,
    };

    private static bool HasMatchingFields(AvroType record, JsonElement json)
    {
        var requiredFieldsPresent = 0;
        foreach (var member in json.EnumerateObject())
        {
            if (!record.FieldsByName.TryGetValue(JsonValues.GetMemberName(member), out var field))
            {
                return false;
            }

            if (field.Default == null)
            {
                requiredFieldsPresent++;
            }
        }

        return requiredFieldsPresent >= record.RequiredFieldCount;
    }
}
