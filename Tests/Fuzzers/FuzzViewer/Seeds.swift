private func protobuf(_ field: UInt8, _ content: [UInt8]) -> [UInt8] {
    [(field << 3) | 2, UInt8(content.count)] + content
}

private func command(_ field: UInt8, _ request: [UInt8]) -> [UInt8] {
    [UInt8(request.count + 4), 0x08, 1] + protobuf(field, request)
}

private let channel = protobuf(1, Array("room:a".utf8))
let greetings: [[UInt8]] = [
    Array(
        #"{"id":1,"connect":{"data":{"user":"u"}}}{"id":2,"subscribe":{"channel":"room:a"}}"#.utf8),
    command(4, protobuf(2, Array(#"{"user":"u"}"#.utf8))) + command(5, channel),
]

func seeds() -> [[UInt8]] {
    let calls = [
        ("rain.grab", #"{"id":"r","key":"k"}"#), ("room.like", #"{"room":"a","count":3}"#),
        ("stock.reserve", #"{"sku":"s","qty":1,"key":"k"}"#),
        ("order.cancel", #"{"order":"1001z00000000"}"#),
        ("room.members", #"{"room":"a","cursor":"0","count":1}"#),
        ("dm.send", #"{"to":"u","text":"\ud83e\udde7","key":"k"}"#),
    ]
    let requests =
        [
            #""publish":{"channel":"room:a","data":{"text":"红\n"}}"#,
            #""subscribe":{"channel":"room:b","recover":true,"epoch":"1f","offset":1}"#,
            #""history":{"channel":"room:a","limit":-1,"since":{"offset":1},"reverse":true}"#,
            #""presence":{"channel":"room:a"}"#, #""presence_stats":{"channel":"room:a"}"#,
            #""unsubscribe":{"channel":"room:a"}"#, #""refresh":{"token":"t"}"#,
        ] + calls.map { #""rpc":{"method":"\#($0)","data":\#($1)}"# }
    var seeds: [[UInt8]] = requests.map { [0] + Array(#"{"id":3,\#($0)}"#.utf8) }
    for (method, data) in calls {
        let request = protobuf(1, Array(data.utf8)) + protobuf(2, Array(method.utf8))
        seeds.append([1] + command(13, request))
    }
    seeds.append([1] + command(7, channel + protobuf(2, Array(#"{"text":"a"}"#.utf8))))
    seeds.append([1] + command(10, channel + protobuf(8, [0x08, 1])))
    return seeds
}
