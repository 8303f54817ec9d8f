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
        foreach (var (service, rpc) in file.Services.SelectMany(service => service.Rpcs.Select(rpc => (service, rpc))))
        {
            CheckType(rpc.Request, file.Package, $"{service.Name}.{rpc.Name}");
            CheckType(rpc.Response, file.Package, $"{service.Name}.{rpc.Name}");
        }
    }

    private void CheckMessage(ProtoMessage message, string? scope)
    {
        CheckUnique(message.Messages.Select(nested => nested.Name).Concat(message.Enums.Select(nested => nested.Name))
            .Concat(message.AllFields.Select(field => field.Name))
            .Concat(message.OneOfs.Select(oneOf => oneOf.Name)), name => $"The name '{name}' stands twice in {Where(scope)}.");
        CheckUnique(message.AllFields.Select(field => field.Number), number => $"Two fields of {Where(scope)} have the number {number}.");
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
            if (type.Constants.Count == 0 || (file.Syntax == "proto3" && type.Constants[0].Number != 0))
            {
                throw new InvalidSchemaException(
                    $"The enum '{ProtoTypes.Within(scope, type.Name)}' does not begin with a constant{(type.Constants.Count == 0 ? "" : " of 0")}.");
            }
        }

        foreach (var nested in message.Messages.Concat(message.AllFields.Select(field => field.Group).OfType<ProtoMessage>()))
        {
            CheckMessage(nested, ProtoTypes.Within(scope, nested.Name));
        }
    }

    private static void CheckReserved(ProtoMessage message, string? scope)
    {
        var names = message.AllFields.Select(field => field.Name).ToHashSet();
        var numbers = message.AllFields.Select(field => field.Number).Order().ToList();
        foreach (var range in message.Reserved.SelectMany(ranges => ranges))
        {
            var next = numbers.BinarySearch(range.From);
            next = next < 0 ? ~next : next;
            if (range.Name != null ? names.Contains(range.Name) : next < numbers.Count && numbers[next] <= range.To)
            {
                throw new InvalidSchemaException(
                    $"A field of {Where(scope)} uses "
                    + $"{(range.Name != null ? $"the name '{range.Name}'" : $"the number {numbers[next]}")}, which is reserved.");
            }
        }
    }

    private void CheckField(ProtoField field, string? scope)
    {
        if (file.Syntax == "proto3" && (field.Label == "required" || field.Group != null))
        {
            throw new InvalidSchemaException(
                $"The field '{field.Name}' of {Where(scope)} is {(field.Group == null ? "required" : "a group")}, which proto3 does not have.");
        }

        if (field.KeyType != null && (!ProtoTypes.Scalars.Contains(field.KeyType) || field.KeyType is "float" or "double" or "bytes"))
        {
            throw new InvalidSchemaException($"The map '{field.Name}' of {Where(scope)} has keys of the type '{field.KeyType}'.");
        }

        if (field.Group == null && !ProtoTypes.Scalars.Contains(field.Type))
        {
            CheckType(field.Type, scope, $"{scope}.{field.Name}".TrimStart('.'));
        }
    }

    private void CheckType(string type, string? scope, string place)
    {
        if (types.Find(type, scope) == null)
        {
            throw new InvalidSchemaException($"The type '{type}' of '{place}' is not defined.");
        }
    }

    private static string Where(string? scope) => string.IsNullOrEmpty(scope) ? "the file" : $"'{scope}'";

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
