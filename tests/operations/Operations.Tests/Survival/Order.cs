using System.Globalization;
using System.Text.Json.Nodes;

namespace Milena.Operations.Tests.Survival;

/// <summary>What every workload books. Orders are numbered from 0, and the customers take turns.</summary>
/// <remarks>
/// A customer's amounts are 1, 10, 100 and so on. So each digit of a total tells how often one order was added.
/// </remarks>
internal sealed record Order(int Id)
{
    /// <summary>Enough for a round of orders to reach all of two or three partitions.</summary>
    public const int Customers = 8;

    public string Customer => $"{Id % Customers}";

    public long Amount => checked((long)Math.Pow(10, Id / Customers));

    public static Order Parse(string json) => new((int)JsonNode.Parse(json)!["id"]!);

    /// <summary>Returns the id of each order in a customer's total, as often as it was added.</summary>
    public static IEnumerable<int> SplitTotal(string customer, long total)
    {
        Assert.True(total >= 0, $"Customer {customer} has the total {total}.");
        var firstId = int.Parse(customer, CultureInfo.InvariantCulture);
        return $"{total}".Reverse()
            .SelectMany((digit, round) => Enumerable.Repeat(firstId + (round * Customers), digit - '0'));
    }

    public string ToJson() => $$"""{"id":{{Id}},"buyer":"{{Customer}}","amount":{{Amount}}}""";
}
