namespace Milena.Broker.Sharing;

/// <summary>The checks of acknowledgements that do not depend on the state of the records.</summary>
internal static class AcknowledgementRules
{
    /// <param name="mayRenew">Whether the request's version and renew flag permit renewing record locks.</param>
    /// <returns>An error message for the client, or null if the acknowledgements are valid.</returns>
    public static string? Validate(IReadOnlyList<Acknowledgement> acknowledgements, bool mayRenew)
    {
        var nextOffset = 0L;
        var maxType = mayRenew ? AcknowledgeType.Renew : AcknowledgeType.Reject;
        foreach (var (first, last, types) in acknowledgements)
        {
            if (first < nextOffset || last < first || last == long.MaxValue)
            {
                return $"The acknowledgement of offsets {first} to {last} is not in order, or repeats others.";
            }

            if (types.Count != 1 && types.Count != last - first + 1)
            {
                return $"The acknowledgement of offsets {first} to {last} has {types.Count} types: one for all of them is wanted, or one for each.";
            }

            // Zero is a valid type, so it can stand for "no invalid type found".
            var invalidType = types.FirstOrDefault(type => type < 0 || type > (sbyte)maxType, (sbyte)0);
            if (invalidType == (sbyte)AcknowledgeType.Renew)
            {
                return "Only a request that says so may renew the locks of records.";
            }

            if (invalidType != 0)
            {
                return $"There is no type of acknowledgement {invalidType}.";
            }

            nextOffset = last + 1;
        }

        return null;
    }
}
