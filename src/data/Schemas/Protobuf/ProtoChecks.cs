namespace Milena.Schemas;

/// <summary>Checks the rules of the Protobuf language that go beyond its grammar.</summary>
internal sealed class ProtoChecks(ProtoFile file, ProtoTypes types)
{
    public void Check()
    {
        if (file.Syntax is not (null or "proto2" or "proto3") && !file.IsEdition)
        {
            throw new InvalidSchemaException($"The syntax '{file.Syntax}' is neither proto2 nor proto3.");
        }

        CheckMessage(file.Content, file.Package);
        foreach (var service in file.Services)
        {
            foreach (var rpc in service.Rpcs)
            {
                CheckTypeIsDefined(rpc.Request, file.Package, $"{service.Name}.{rpc.Name}");
                CheckTypeIsDefined(rpc.Response, file.Package, $"{service.Name}.{rpc.Name}");
            }
        }
    }

    private void CheckMessage(ProtoMessage message, string? scope)
    {
        var names = message.Messages.Select(nested => nested.Name)
            .Concat(message.Enums.Select(nested => nested.Name))
            .Concat(message.AllFields.Select(field => field.Name))
            .Concat(message.OneOfs.Select(oneOf => oneOf.Name));
        CheckUnique(names, name => $"The name '{name}' stands twice in {DescribeScope(scope)}.");

        var numbers = message.AllFields.Select(field => field.Number);
        CheckUnique(numbers, number => $"Two fields of {DescribeScope(scope)} have the number {number}.");

        foreach (var field in message.AllFields)
        {
            CheckField(field, scope);
        }

        CheckReserved(message, scope);

        foreach (var field in message.Extends.SelectMany(extend => extend.Fields))
        {
            CheckField(field, scope);
        }

        foreach (var type in message.Enums)
        {
            CheckFirstConstant(type, scope);
        }

        foreach (var nested in message.MessagesAndGroups)
        {
            CheckMessage(nested, ProtoTypes.QualifyName(scope, nested.Name));
        }
    }

    private void CheckFirstConstant(ProtoEnum type, string? scope)
    {
        var name = ProtoTypes.QualifyName(scope, type.Name);
        if (type.Constants.Count == 0)
        {
            throw new InvalidSchemaException($"The enum '{name}' does not begin with a constant.");
        }

        if (file.Syntax == "proto3" && type.Constants[0].Number != 0)
        {
            throw new InvalidSchemaException($"The enum '{name}' does not begin with a constant of 0.");
        }
    }

    private static void CheckReserved(ProtoMessage message, string? scope)
    {
        var names = message.AllFields.Select(field => field.Name).ToHashSet();
        var numbers = message.AllFields.Select(field => field.Number).Order().ToList();
        foreach (var range in message.Reserved.SelectMany(ranges => ranges))
        {
            if (range.Name != null && names.Contains(range.Name))
            {
                throw new InvalidSchemaException(
                    $"A field of {DescribeScope(scope)} uses the name '{range.Name}', which is reserved.");
            }

            if (range.Name == null && FindFirstInRange(numbers, range) is { } number)
            {
                throw new InvalidSchemaException(
                    $"A field of {DescribeScope(scope)} uses the number {number}, which is reserved.");
            }
        }
    }

    private static int? FindFirstInRange(List<int> sortedNumbers, ProtoRange range)
    {
        var index = sortedNumbers.BinarySearch(range.From);
        if (index < 0)
        {
            index = ~index;
        }

        var isInRange = index < sortedNumbers.Count && sortedNumbers[index] <= range.To;
        return isInRange ? sortedNumbers[index] : null;
    }

    private void CheckField(ProtoField field, string? scope)
    {
        var usesProto2Feature = field.Label == "required" || field.Group != null;
        if (file.Syntax == "proto3" && usesProto2Feature)
        {
            var feature = field.Group == null ? "required" : "a group";
            throw new InvalidSchemaException(
                $"The field '{field.Name}' of {DescribeScope(scope)} is {feature}, which proto3 does not have.");
        }

        if (field.KeyType != null && !IsValidMapKeyType(field.KeyType))
        {
            throw new InvalidSchemaException(
                $"The map '{field.Name}' of {DescribeScope(scope)} has keys of the type '{field.KeyType}'.");
        }

        if (field.Group == null && !ProtoTypes.Scalars.Contains(field.Type))
        {
            CheckTypeIsDefined(field.Type, scope, $"{scope}.{field.Name}".TrimStart('.'));
        }
    }

    private static bool IsValidMapKeyType(string type) =>
        ProtoTypes.Scalars.Contains(type) && type is not ("float" or "double" or "bytes");

    private void CheckTypeIsDefined(string type, string? scope, string place)
    {
        if (types.Find(type, scope) == null)
        {
            throw new InvalidSchemaException($"The type '{type}' of '{place}' is not defined.");
        }
    }

    private static string DescribeScope(string? scope) => string.IsNullOrEmpty(scope) ? "the file" : $"'{scope}'";

    private static void CheckUnique<T>(IEnumerable<T> values, Func<T, string> describe)
    {
        var seen = new HashSet<T>();
        foreach (var value in values)
        {
            if (!seen.Add(value))
            {
                throw new InvalidSchemaException(describe(value));
            }
        }
    }
}
